import { hasAnnotation, withAnnotations } from '../../api/annotations.ts';
import { type PersistentVolume, type PersistentVolumeClaim, persistentvolumes } from '../../api/core/v1.gen.ts';
import { defaultClass } from '../../api/default-class.ts';
import { isNotFound } from '../../api/errors.ts';
import { provisionerFor, withMigratedTo } from '../../api/migrated-provisioners.ts';
import { findVolume, isReservedFor, volumeAnnotations, volumeMismatch } from '../../api/persistent-volumes.ts';
import { isPodTerminal } from '../../api/pod-status.ts';
import type { StorageClass } from '../../api/storage/v1.gen.ts';
import { storageClassOf } from '../../api/storage-class.ts';
import { candidateVolumes } from '../../client/volume-index.ts';
import { quote } from '../../schema/quote.ts';
import { podsUsing } from '../shared/pods-by-claim.ts';
import type { BinderContext } from './binder-context.ts';

/** What a claim needs next: a volume that is there, one that somebody else makes, or the news that its own is gone. */
export class ClaimSync {
  readonly #context: BinderContext;

  constructor(context: BinderContext) {
    this.#context = context;
  }

  /** Resolves to whether the claim still waits for something. */
  async sync(claim: PersistentVolumeClaim): Promise<boolean> {
    const { annotations } = claim.metadata;
    const { bindCompleted, storageProvisioner, betaStorageProvisioner } = volumeAnnotations;
    const known = withMigratedTo(
      annotations,
      annotations?.[storageProvisioner] ?? annotations?.[betaStorageProvisioner],
    );
    if (known !== annotations) {
      await this.#context.bindings.updateClaim({ ...claim, metadata: { ...claim.metadata, annotations: known } });
      return true;
    }
    if (hasAnnotation(claim, bindCompleted)) {
      await this.#bound(claim);
      return false;
    }
    return claim.spec.volumeName ? await this.#reserving(claim, claim.spec.volumeName) : await this.#unbound(claim);
  }

  async #unbound(claim: PersistentVolumeClaim): Promise<boolean> {
    const { bindings, classes, recorder } = this.#context;
    const className = storageClassOf(claim) ?? '';
    const storageClass = classes.store.get('', className);
    const delayed = storageClass?.volumeBindingMode === 'WaitForFirstConsumer';
    const volume = findVolume(claim, candidateVolumes(bindings.volumes, claim), { reservedOnly: delayed });
    if (volume) {
      await bindings.bind(volume, claim);
      return false;
    }
    if (storageClassOf(claim) === undefined) {
      const chosen = defaultClass(classes.store.list());
      if (chosen) {
        await bindings.updateClaim({ ...claim, spec: { ...claim.spec, storageClassName: chosen.metadata.name } });
        return true;
      }
    }
    if (delayed && !hasAnnotation(claim, volumeAnnotations.selectedNode)) this.#recordWaiting(claim);
    else if (className !== '') return await this.#provision(claim, className, storageClass);
    else {
      const message = 'no persistent volumes available for this claim and no storage class is set';
      recorder.event(claim, 'Normal', 'FailedBinding', message);
    }
    await bindings.setClaimPhase(claim, 'Pending');
    return true;
  }

  #recordWaiting(claim: PersistentVolumeClaim): void {
    const { pods, recorder } = this.#context;
    const { namespace = '', name } = claim.metadata;
    const waiting = podsUsing(pods, namespace, name).filter((pod) => !pod.spec.nodeName && !isPodTerminal(pod));
    if (waiting.length === 0) {
      const message = 'waiting for first consumer to be created before binding';
      recorder.event(claim, 'Normal', 'WaitForFirstConsumer', message);
      return;
    }
    const names = waiting.map((pod) => pod.metadata.name).sort();
    const message = `waiting for pod${names.length > 1 ? 's' : ''} ${names.join()} to be scheduled`;
    recorder.event(claim, 'Normal', 'WaitForPodScheduled', message);
  }

  /** Leaves the making of a volume to who is named by the class. */
  async #provision(claim: PersistentVolumeClaim, className: string, storageClass: StorageClass | undefined) {
    const { bindings, recorder } = this.#context;
    const fail = (why: string) => recorder.event(claim, 'Warning', 'ProvisioningFailed', why);
    if (!storageClass) {
      fail(`storageclass.storage.k8s.io ${quote(className)} not found`);
      return true;
    }
    const provisioner = provisionerFor(storageClass.provisioner);
    if (provisioner.startsWith('kubernetes.io/')) {
      fail(`no volume plugin matched name: ${provisioner}`);
      return true;
    }
    const { annotations } = claim.metadata;
    const { storageProvisioner, betaStorageProvisioner } = volumeAnnotations;
    if (annotations?.[storageProvisioner] !== provisioner) {
      const asked = { [betaStorageProvisioner]: provisioner, [storageProvisioner]: provisioner };
      await bindings.updateClaim(withAnnotations(claim, asked));
      return true; // comes again as it has been changed
    }
    recorder.event(
      claim,
      'Normal',
      'ExternalProvisioning',
      `Waiting for a volume to be created either by the external provisioner '${provisioner}' or manually by the system administrator. If volume creation is delayed, please verify that the provisioner is running and correctly registered.`,
    );
    return true;
  }

  /** The user, or who provisioned it, has named the volume. */
  async #reserving(claim: PersistentVolumeClaim, volumeName: string): Promise<boolean> {
    const { bindings, recorder } = this.#context;
    const volume = bindings.volumes.get('', volumeName);
    const isFree = volume?.spec.claimRef === undefined;
    const why = volume && isFree ? volumeMismatch(volume, claim) : undefined;
    if (volume && !why && (isFree || isReservedFor(volume, claim))) {
      await bindings.bind(volume, claim);
      return false;
    }
    if (why) {
      const message = `Cannot bind to requested volume ${quote(volumeName)}: ${why}`;
      recorder.event(claim, 'Warning', 'VolumeMismatch', message);
    } else if (volume) {
      const message = `volume ${quote(volumeName)} already bound to a different claim.`;
      recorder.event(claim, 'Warning', 'FailedBinding', message);
    }
    await bindings.setClaimPhase(claim, 'Pending');
    return true;
  }

  async #bound(claim: PersistentVolumeClaim): Promise<void> {
    const { bindings } = this.#context;
    const { volumeName } = claim.spec;
    if (!volumeName) {
      await this.#markLost(
        claim,
        'ClaimLost',
        'Bound claim has lost reference to PersistentVolume. Data on the volume is lost!',
      );
      return;
    }
    const isIts = (volume: PersistentVolume) =>
      volume.spec.claimRef === undefined || volume.spec.claimRef.uid === claim.metadata.uid;
    let volume = bindings.volumes.get('', volumeName);
    // A claim is lost for good, so that what the informer shows late must not lose one.
    if (!volume || !isIts(volume)) volume = await this.#fetch(volumeName);
    if (!volume) {
      await this.#markLost(
        claim,
        'ClaimLost',
        'Bound claim has lost its PersistentVolume. Data on the volume is lost!',
      );
    } else if (isIts(volume)) await bindings.bind(volume, claim);
    else {
      const message = 'Two claims are bound to the same volume, this one is bound incorrectly';
      await this.#markLost(claim, 'ClaimMisbound', message);
    }
  }

  async #markLost(claim: PersistentVolumeClaim, reason: string, message: string): Promise<void> {
    if (claim.status.phase === 'Lost') return;
    await this.#context.bindings.setClaimPhase(claim, 'Lost');
    this.#context.recorder.event(claim, 'Warning', reason, message);
  }

  async #fetch(name: string): Promise<PersistentVolume | undefined> {
    try {
      return await this.#context.client.resource(persistentvolumes).get('', name);
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }
}
