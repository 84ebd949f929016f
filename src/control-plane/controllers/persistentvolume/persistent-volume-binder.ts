import {
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../../kube/api/core/v1.gen.ts';
import { isDefaultClass } from '../../../kube/api/helpers/default-class.ts';
import { claimNamesOf, volumeMismatch } from '../../../kube/api/helpers/persistent-volumes.ts';
import { storageClassOf } from '../../../kube/api/helpers/storage-class.ts';
import { type StorageClass, storageclasses } from '../../../kube/api/storage/v1.gen.ts';
import { AssumeCache } from '../../../kube/client/assume-cache.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import { claimsNaming, indexClaims, indexVolumes, reservedVolumes } from '../../../kube/client/volume-index.ts';
import type { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { indexByClaim } from '../shared/pods-by-claim.ts';
import { startReconciler } from '../shared/start.ts';
import type { BinderContext } from './binder-context.ts';
import { Bindings } from './bindings.ts';
import { wasBound } from './claim-plan.ts';
import { ClaimSync } from './claim-sync.ts';
import { collectVolumes } from './metrics.ts';
import { recycledVolume } from './recycler.ts';
import { VolumeSync } from './volume-sync.ts';

/** Claims that have never been bound and name no volume, by their class. */
const UNBOUND = 'unbound';
/** A class is changed by replacing it. Without it, claims that wait for a pod would take a volume on any node. */
const CLASS_GRACE_MS = 10_000;
/** Events expire after an hour, so those of a pending claim are repeated. */
const EVENT_REPEAT_MS = 30 * 60_000;
const RETRY_MS = 15_000;

/**
 * Binds claims to volumes, and reclaims volumes whose claims are gone.
 * https://kubernetes.io/docs/concepts/storage/persistent-volumes/#lifecycle-of-a-volume-and-claim
 */
export function startPersistentVolumeBinder(context: ControllerContext): ControllerHandle {
  const { informers, client } = context;
  const claims = indexClaims(informers.informer(persistentvolumeclaims)).addIndex(UNBOUND, unboundIndexKeys);
  const volumes = indexVolumes(informers.informer(persistentvolumes));
  const classes = informers.informer(storageclasses);
  const allPods = indexByClaim(informers.informer(pods));
  context.metrics?.add(collectVolumes(claims.store, volumes.store));

  const bindings = new Bindings(client, new AssumeCache(claims), new AssumeCache(volumes));
  const parts: BinderContext = {
    client,
    recorder: context.recorder.as('persistentvolume-controller'),
    bindings,
    classes,
    pods: allPods,
  };
  const claimSync = new ClaimSync(parts);
  const volumeSync = new VolumeSync(parts);

  function observe(queue: WorkQueue): (() => void)[] {
    const addAll = (objects: readonly (PersistentVolume | PersistentVolumeClaim)[]) => {
      for (const object of objects) queue.add(keyOf(object));
    };
    const onVolume = (volume: PersistentVolume) => {
      const { metadata, spec, status } = volume;
      queue.add(metadata.name);
      const isSettled = (claim: PersistentVolumeClaim) =>
        wasBound(claim) && claim.status.phase === 'Bound' && spec.claimRef?.uid === claim.metadata.uid;
      addAll(claimsNaming(bindings.claims, metadata.name).filter((claim) => !isSettled(claim)));
      if (spec.claimRef) {
        const claim = claims.store.get(spec.claimRef.namespace ?? '', spec.claimRef.name ?? '');
        if (claim && !wasBound(claim)) queue.add(keyOf(claim));
      } else if (status.phase === 'Available') {
        const waiting = claims.store.byIndex(UNBOUND, storageClassOf(volume) ?? '');
        addAll(waiting.filter((claim) => !volumeMismatch(volume, claim)));
      }
    };
    const onClass = (found: StorageClass) => {
      addAll(claims.store.byIndex(UNBOUND, found.metadata.name));
      if (!isDefaultClass(found)) return;
      addAll(claims.store.byIndex(UNBOUND, '').filter((claim) => storageClassOf(claim) === undefined));
    };
    const onClassDeleted = ({ metadata }: StorageClass) => {
      for (const claim of claims.store.byIndex(UNBOUND, metadata.name)) queue.addAfter(keyOf(claim), CLASS_GRACE_MS);
    };
    const onPod = (pod: Pod) => {
      const recycled = recycledVolume(pod);
      if (recycled) queue.add(recycled);
    };
    return [
      claims.addHandler({
        onAdd: (claim) => queue.add(keyOf(claim)),
        onUpdate: (_, claim) => queue.add(keyOf(claim)),
        onDelete: ({ metadata, spec }) => {
          addAll(reservedVolumes(volumes, metadata.namespace, metadata.name));
          const named = volumes.store.get('', spec.volumeName ?? '');
          if (named) onVolume(named);
        },
      }),
      volumes.addHandler({
        onAdd: onVolume,
        onUpdate: (_, volume) => onVolume(volume),
        onDelete: ({ metadata, spec }) => {
          addAll(claimsNaming(bindings.claims, metadata.name));
          if (spec.claimRef) queue.add(`${spec.claimRef.namespace}/${spec.claimRef.name}`);
        },
      }),
      classes.addHandler({ onAdd: onClass, onUpdate: (_, found) => onClass(found), onDelete: onClassDeleted }),
      allPods.addHandler({
        onAdd(pod) {
          onPod(pod);
          // The claim's Event names the pods that wait.
          if (pod.spec.nodeName) return;
          for (const name of claimNamesOf(pod)) {
            const claim = claims.store.get(pod.metadata.namespace ?? '', name);
            if (claim && !wasBound(claim)) queue.add(keyOf(claim));
          }
        },
        onUpdate: (_, pod) => onPod(pod),
        onDelete: onPod,
      }),
    ];
  }

  const controller = startReconciler(context, {
    name: 'volumes',
    // A single worker, so that two claims do not race for the same volume.
    workers: 1,
    waitFor: [claims, volumes, classes, allPods],
    observe,
    async reconcile(key, queue) {
      const { namespace, name } = splitKey(key);
      if (namespace === '') {
        const volume = bindings.volumes.get('', name);
        if (volume && (await volumeSync.sync(volume, queue))) queue.addAfter(key, RETRY_MS);
        return;
      }
      const claim = bindings.claims.get(namespace, name);
      if (claim && (await claimSync.sync(claim))) queue.addAfter(key, EVENT_REPEAT_MS);
    },
  });
  return {
    async stop() {
      bindings.stop();
      await controller.stop();
    },
  };
}

function unboundIndexKeys(claim: PersistentVolumeClaim): string[] {
  return wasBound(claim) || claim.spec.volumeName ? [] : [storageClassOf(claim) ?? ''];
}
