import {
  type Node,
  type PersistentVolumeClaim,
  persistentvolumeclaims,
  persistentvolumes,
} from '../../../kube/api/core/v1.gen.ts';
import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { isFullyBound, reserveFor, volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import { withAnnotations } from '../../../kube/api/machinery/annotations.ts';
import { keyOf } from '../../../kube/client/store.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { VolumeCache } from '../cache/volume-cache.ts';
import type { AnyPlugin, Handle } from '../framework/types.ts';
import {
  chooseVolumes,
  fitsAnyNode,
  isUsableOn,
  type VolumeChoice,
  type VolumeNeeds,
  volumeNeeds,
} from '../framework/volume-choice.ts';
import type { UtilizationPoint } from './resource-scoring.ts';
import { scoreStorage } from './storage-scoring.ts';

const name = 'VolumeBinding';
const needsKey = `${name}/needs`;

const mostFree: readonly UtilizationPoint[] = [
  { utilization: 0, score: 10 },
  { utilization: 100, score: 0 },
];

export interface VolumeBindingArgs {
  /** How long a pod waits for its volumes before it is rescheduled. */
  readonly bindTimeoutSeconds: number;
  /** Scores nodes by how full the pod's claims would make their storage. Before 1.37 it has no default. */
  readonly shape?: readonly UtilizationPoint[];
}

/**
 * Filters nodes by volume affinity, and binds or provisions WaitForFirstConsumer claims on the chosen node.
 * https://kubernetes.io/docs/concepts/storage/storage-classes/#volume-binding-mode
 */
export function volumeBinding(
  { client, clock, minor, volumes: cache }: Pick<Handle, 'client' | 'clock' | 'minor' | 'volumes'>,
  {
    bindTimeoutSeconds,
    shape = isOnByDefault('StorageCapacityScoring', minor) ? mostFree : undefined,
  }: VolumeBindingArgs,
): AnyPlugin {
  return {
    name,
    events: [
      'Node/Add',
      'Node/UpdateLabel',
      'PersistentVolumeClaim/Add',
      'PersistentVolumeClaim/Update',
      'PersistentVolume/Add',
      'PersistentVolume/Update',
      'StorageClass/Add',
      'StorageClass/Update',
      'CSINode/Add',
      'CSINode/Update',
      'CSIDriver/Update',
      'CSIStorageCapacity/Add',
      'CSIStorageCapacity/Update',
    ],
    preFilter(state, { pod, claims }) {
      if (claims.length === 0) return 'Skip';
      const needs = volumeNeeds(pod, cache);
      if (typeof needs === 'string') return { code: 'UnschedulableAndUnresolvable', plugin: name, reasons: [needs] };
      if (fitsAnyNode(needs)) return 'Skip';
      state.write(needsKey, needs);
      return undefined;
    },
    filter(state, _pod, { node }) {
      const needs = state.read<VolumeNeeds>(needsKey);
      const choice = needs && node && chooseVolumes(needs, node, cache);
      return Array.isArray(choice)
        ? { code: 'UnschedulableAndUnresolvable', plugin: name, reasons: choice }
        : undefined;
    },
    ...(shape && {
      preScore: (state) => (state.read<VolumeNeeds>(needsKey)?.delayed.length ? undefined : 'Skip'),
      score(state, _pod, nodes, scores) {
        const needs = state.read<VolumeNeeds>(needsKey);
        for (const [i, { node }] of nodes.entries())
          scores[i] = needs && node ? scoreStorage(needs, node, cache, shape) : 0;
      },
    }),
    reserve(state, _pod, { node }) {
      const needs = state.read<VolumeNeeds>(needsKey);
      const choice = needs && node && chooseVolumes(needs, node, cache);
      if (!choice || !node) return undefined;
      if (Array.isArray(choice)) return { code: 'Unschedulable', plugin: name, reasons: choice };
      const selected = { [volumeAnnotations.selectedNode]: node.metadata.name };
      const assumed: VolumeChoice = {
        found: choice.found.map(({ claim, volume }) => ({ claim, volume: reserveFor(volume, claim) })),
        provisioned: choice.provisioned.map((claim) => withAnnotations(claim, selected)),
      };
      for (const { volume } of assumed.found) cache.volumes.assume(volume);
      for (const claim of assumed.provisioned) cache.claims.assume(claim);
      state.write(name, assumed);
      return undefined;
    },
    unreserve(state, { pod }) {
      const { found = [], provisioned = [] } = state.read<VolumeChoice>(name) ?? {};
      cache.release(
        found.map(({ volume }) => volume),
        provisioned,
        pod,
      );
    },
    preBindPreFlight(state) {
      const { found = [], provisioned = [] } = state.read<VolumeChoice>(name) ?? {};
      return found.length + provisioned.length === 0 ? 'Skip' : undefined;
    },
    async preBind(state, _pod, chosen, signal) {
      const { found = [], provisioned = [] } = state.read<VolumeChoice>(name) ?? {};
      for (const { volume } of found) cache.volumes.assume(await client.resource(persistentvolumes).update(volume));
      for (const claim of provisioned) cache.claims.assume(await client.resource(persistentvolumeclaims).update(claim));
      const claims = [...found.map(({ claim }) => claim), ...provisioned];
      // The node's labels may change during the wait. If it is deleted, the signal aborts.
      const isDone = () => {
        const { node } = chosen;
        return !!node && claims.every((claim) => isBoundOn(claim, node, provisioned.includes(claim), cache));
      };
      try {
        await cache.watchers.until(claims.map(keyOf), isDone, { clock, timeoutMs: bindTimeoutSeconds * 1000, signal });
      } catch (error) {
        throw new Error(`binding volumes: ${(error as Error).message}`);
      }
    },
  };
}

/** Throws if binding has failed permanently. */
function isBoundOn(
  { metadata }: PersistentVolumeClaim,
  node: Node,
  isProvisioned: boolean,
  cache: VolumeCache,
): boolean {
  const claim = cache.claims.get(metadata.namespace ?? '', metadata.name);
  if (!claim || claim.metadata.uid !== metadata.uid)
    throw new Error(`persistentvolumeclaim ${quote(metadata.name)} not found`);
  // A provisioner that fails removes the selected-node annotation to request rescheduling.
  if (isProvisioned && claim.metadata.annotations?.[volumeAnnotations.selectedNode] !== node.metadata.name)
    throw new Error(`provisioning failed for PVC ${quote(metadata.name)}`);
  const volume = cache.volumes.get('', claim.spec.volumeName ?? '');
  if (volume && !isUsableOn(volume, node, cache))
    throw new Error(
      `pv ${quote(volume.metadata.name)} node affinity doesn't match node ${quote(node.metadata.name)}: no matching NodeSelectorTerms`,
    );
  return volume !== undefined && isFullyBound(claim);
}
