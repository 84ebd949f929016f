import { type PersistentVolume, type PersistentVolumeClaim, persistentvolumeclaims } from '../../api/core/v1.gen.ts';
import { isNotFound } from '../../api/errors.ts';
import { withMigratedTo } from '../../api/migrated-provisioners.ts';
import { isSameMode, volumeAnnotations } from '../../api/persistent-volumes.ts';
import { keyOf } from '../../client/store.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import { quote } from '../../schema/quote.ts';
import type { BinderContext } from './binder-context.ts';
import { Reclaimer } from './reclaimer.ts';

/** Keeps a volume's phase true, and sees to it when its claim has gone. */
export class VolumeSync {
  readonly #context: BinderContext;
  readonly #reclaimer: Reclaimer;

  constructor(context: BinderContext) {
    this.#context = context;
    this.#reclaimer = new Reclaimer(context);
  }

  /** Resolves to whether it has to be tried again though nothing changes. Claims that should look at it get into `queue`. */
  async sync(volume: PersistentVolume, queue: WorkQueue): Promise<boolean> {
    const { bindings, recorder } = this.#context;
    const { annotations } = volume.metadata;
    const known = withMigratedTo(annotations, annotations?.[volumeAnnotations.provisionedBy]);
    if (known !== annotations) {
      await bindings.updateVolume({ ...volume, metadata: { ...volume.metadata, annotations: known } });
      return false;
    }
    if (!volume.spec.claimRef?.uid) {
      await bindings.setVolumePhase(volume, 'Available');
      return false;
    }
    const claim = await this.#claimOf(volume);
    if (!claim) return await this.#release(volume);
    const { volumeName } = claim.spec;
    if (volumeName === volume.metadata.name) await bindings.setVolumePhase(volume, 'Bound');
    else if (!volumeName && isSameMode(volume, claim)) queue.add(keyOf(claim));
    else if (!volumeName) {
      const why = 'due to incompatible volumeMode.';
      const name = quote(claim.metadata.name);
      const tell = (about: PersistentVolume | PersistentVolumeClaim, message: string) =>
        recorder.event(about, 'Warning', 'VolumeMismatch', message);
      tell(volume, `Cannot bind PersistentVolume to requested PersistentVolumeClaim ${name} ${why}`);
      tell(
        claim,
        `Cannot bind PersistentVolume ${quote(volume.metadata.name)} to requested PersistentVolumeClaim ${why}`,
      );
    } else if (
      annotations?.[volumeAnnotations.provisionedBy] !== undefined &&
      volume.spec.persistentVolumeReclaimPolicy === 'Delete'
    ) {
      // Made for this claim, which has found another.
      return await this.#release(volume);
    } else await bindings.unbind(volume);
    return false;
  }

  async #release(volume: PersistentVolume): Promise<boolean> {
    const { phase } = volume.status;
    // What has failed is tried again, but goes on saying so.
    const released =
      phase === 'Released' || phase === 'Failed'
        ? volume
        : await this.#context.bindings.setVolumePhase(volume, 'Released');
    return await this.#reclaimer.reclaim(released);
  }

  /** Undefined where the claim is gone for certain: its data may go with it. */
  async #claimOf({ spec }: PersistentVolume): Promise<PersistentVolumeClaim | undefined> {
    const { namespace = '', name = '', uid } = spec.claimRef ?? {};
    const known = this.#context.bindings.claims.get(namespace, name);
    if (known?.metadata.uid === uid) return known;
    try {
      const fresh = await this.#context.client.resource(persistentvolumeclaims).get(namespace, name);
      return fresh.metadata.uid === uid ? fresh : undefined;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }
}
