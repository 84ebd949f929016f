// Decides what happens to each claim and its data. It only reads the cluster.

import {
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
} from '../../../kube/api/core/v1.gen.ts';
import { HOLD_FOR_RESTORE, holdOf, volumeDirectoryOf, volumeNodeOf } from '../../../kube/api/helpers/local-volumes.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { claimNamesOf, storageOf, volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import { sizedHandleOf } from '../../../kube/api/helpers/sized-volumes.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { compareQuantities } from '../../../kube/schema/scalars/quantity.ts';
import { clusterVolumesOf, isGeneratedName, podsUsing } from '../../../node/volumes/exports.ts';
import {
  type ClaimName,
  claimKey,
  isCopy,
  type RestoreRequest,
  selectedClaims,
  type VolumeLayout,
} from '../model/request.ts';
import { type ApiObject, isOfType, put } from '../objects/objects.ts';
import { placeVolumes } from './placement.ts';
import type { Findings } from './plan-objects.ts';
import { portable } from './portable.ts';
import type { Source } from './read-source.ts';
import { moveToNamespace } from './rename.ts';

/** On a PersistentVolume: the data that it was given, or is being given while it is held. */
export const RESTORED_FROM = 'skiff.dev/restored-from';
/** On a claim that waits for a volume which does not exist: why the source had no data. */
export const DATA_MISSING = 'skiff.dev/restore-data-missing';

interface ClaimFacts {
  readonly from: ClaimName;
  readonly to: ClaimName;
  readonly source: ApiObject & PersistentVolumeClaim;
  readonly sourceVolume: PersistentVolume | undefined;
  readonly wanted: ApiObject;
  readonly live: PersistentVolumeClaim | undefined;
  /** The live claim's volume, or the one that an interrupted restore has reserved for it. */
  readonly volume: PersistentVolume | undefined;
}

interface Fill {
  readonly action: 'fill';
  readonly layout: VolumeLayout;
  readonly takenAt: string | undefined;
  readonly mark: string;
  /** Whether the claim has data now. */
  readonly replaces: boolean;
}

/**
 * - "create": the claim never had a volume.
 * - "attach": its data is outside the backup and still there, such as on an NFS server.
 * - "wait": there is no data. A claim that does not exist is created without a volume, so that nothing makes an empty one.
 */
type Other = { readonly action: 'unchanged' | 'create' | 'attach' } | { readonly action: 'wait'; readonly why: string };

export type FillStep = ClaimFacts & Fill & { readonly node: Node };
export type ClaimStep = FillStep | (ClaimFacts & Other);

export const isBeingFilled = (volume: KubeObject): boolean =>
  holdOf(volume) === HOLD_FOR_RESTORE && volume.metadata.annotations?.[RESTORED_FROM] !== undefined;

const isFor = ({ spec: { claimRef } }: PersistentVolume, { namespace, name }: ClaimName): boolean =>
  claimRef?.namespace === namespace && claimRef.name === name;

export async function planClaims(
  request: RestoreRequest,
  source: Source,
  nodes: readonly Node[],
  findings: Findings,
): Promise<ClaimStep[]> {
  const { client, toNamespace, toClaim, toNode } = request;
  const claims = source.selected.flatMap((one) => (isOfType(persistentvolumeclaims, one) ? [one] : []));
  if (claims.length === 0) return [];
  const volumes = (await client.resource(persistentvolumes).list('')).items;
  const decided: (ClaimFacts & (Fill | Other))[] = [];
  for (const claim of claims) {
    const from = { namespace: claim.metadata.namespace ?? '', name: claim.metadata.name };
    const to = { namespace: toNamespace ?? from.namespace, name: toClaim ?? from.name };
    const wanted = portable(claim);
    if (isCopy(request)) moveToNamespace(wanted, from.namespace, to.namespace);
    put(wanted, ['metadata'], 'name', to.name);
    const live = await client.resource(persistentvolumeclaims).get(to.namespace, to.name).catch(unlessNotFound);
    const volume = volumes.find((one) =>
      live?.spec.volumeName
        ? one.metadata.name === live.spec.volumeName
        : isFor(one, to) && isBeingFilled(one) && (one.spec.claimRef?.uid ?? live?.metadata.uid) === live?.metadata.uid,
    );
    const sourceVolume = source.volumes.get(claim.spec.volumeName ?? '');
    const facts = { from, to, source: claim, sourceVolume, wanted, live, volume };
    const decision = decide(request, facts, volumes, findings);
    decided.push({ ...facts, ...decision });
    if (decision.action === 'fill') await check(request, { ...facts, ...decision }, nodes, findings);
  }
  const fills = decided.filter((one) => one.action === 'fill');
  const livePods: Pod[] = [];
  for (const namespace of new Set(fills.map(({ to }) => to.namespace)))
    livePods.push(...(await client.resource(pods).list(namespace)).items.filter((pod) => claimNamesOf(pod).length > 0));
  const userOf = (pod: Pod, namespace = pod.metadata.namespace ?? '') => ({
    spec: pod.spec,
    claims: claimNamesOf(pod).map((name) => claimKey({ namespace, name })),
  });
  const placing = {
    wishes: fills.map(({ to, layout, volume, sourceVolume, source: { metadata } }) => ({
      key: claimKey(to),
      layout,
      homes: [
        ...[volume, sourceVolume].map((one) => one && volumeNodeOf(one)),
        metadata.annotations?.[volumeAnnotations.selectedNode],
      ],
    })),
    users: [...source.pods.map((pod) => userOf(pod, toNamespace)), ...livePods.map((pod) => userOf(pod))],
    fixed: new Map(
      clusterVolumesOf(
        volumes.filter(({ status }) => status.phase === 'Bound'),
        [],
      ).flatMap(({ owner, node }) => (owner ? [[claimKey(owner), node] as const] : [])),
    ),
    nodes,
    toNode,
  };
  const placed = placeVolumes(placing, (text) => findings.notes.push(text));
  return decided.flatMap((step): ClaimStep[] => {
    if (step.action !== 'fill') return [step];
    const node = placed.get(claimKey(step.to));
    return node ? [{ ...step, node }] : [];
  });
}

function decide(
  request: RestoreRequest,
  facts: ClaimFacts,
  volumes: readonly PersistentVolume[],
  { notes }: Findings,
): Fill | Other {
  const { from, source, sourceVolume, live, volume } = facts;
  // Anyone can write another's volume into a claim's volumeName.
  const uid = sourceVolume?.spec.claimRef?.uid ?? source.metadata.uid;
  if (sourceVolume && (!isFor(sourceVolume, from) || uid !== source.metadata.uid))
    return { action: 'wait', why: `it names the volume ${sourceVolume.metadata.name}, which was not bound to it` };
  const data = request.volumes.describe(from);
  if ('missing' in data) {
    if (!source.spec.volumeName) return { action: live ? 'unchanged' : 'create' };
    if (sourceVolume && !isCopy(request)) {
      const present = volumes.find(({ metadata }) => metadata.name === sourceVolume.metadata.name);
      const isExternal = (sourceVolume.spec.nfs ?? sourceVolume.spec.csi) && !volumeDirectoryOf(sourceVolume);
      const isFree = present
        ? isFor(present, from) && present.spec.persistentVolumeReclaimPolicy === 'Retain'
        : isExternal;
      if (!live && isFree) return { action: 'attach' };
      if (isExternal && volume === present && volume && !selectedClaims(request.selection))
        return { action: 'unchanged' };
    }
    return { action: 'wait', why: data.missing };
  }
  const mark = [claimKey(from), source.metadata.uid, data.takenAt].filter(Boolean).join(' ');
  const isDone = volume?.metadata.annotations?.[RESTORED_FROM] === mark && !holdOf(volume);
  if (isDone && !request.overwrite) return { action: 'unchanged' };
  if (isDone && data.isHandedOver && 'namespaces' in request.selection) {
    notes.push(
      `The claim ${claimKey(facts.to)} has been moved already, and keeps its data. --claim with --overwrite copies it again.`,
    );
    return { action: 'unchanged' };
  }
  if (data.isInconsistent)
    notes.push(`The copy of the claim ${claimKey(from)} is not crash consistent, so a database may not start from it.`);
  const hasData = volume
    ? !isBeingFilled(volume)
    : !!live?.spec.volumeName && !live.metadata.annotations?.[DATA_MISSING];
  return { action: 'fill', layout: data.layout, takenAt: data.takenAt, mark, replaces: hasData };
}

async function check(
  { client }: RestoreRequest,
  { to, live, volume, source, sourceVolume, layout, replaces }: ClaimFacts & Fill,
  nodes: readonly Node[],
  { conflicts, obstacles, notes }: Findings,
): Promise<void> {
  const title = `the claim ${claimKey(to)}`;
  const refuse = (why: string) => void obstacles.push(`${title} ${why}`);
  const elsewhere = 'restore it under another name with --to-claim';
  if (replaces) conflicts.push(`the data of ${title}`);
  if (!live) return;
  if (live.metadata.deletionTimestamp)
    return refuse('is being deleted; stop its pods, and run the command again when it is gone');
  if (live.spec.volumeMode !== source.spec.volumeMode)
    return refuse(`has another volumeMode than the source's; ${elsewhere}`);
  const { volumeName } = live.spec;
  if (!volume)
    return volumeName && !isGeneratedName(volumeName)
      ? refuse(`names a volume that does not exist; ${elsewhere}`)
      : undefined;
  const [own] = clusterVolumesOf([volume], []);
  if (!own) return refuse(`has a volume that Skiff did not provision; ${elsewhere}`);
  // Anyone can write another's volume into a claim's volumeName.
  if (!isFor(volume, to)) return refuse(`names a volume that is not bound to it; ${elsewhere}`);
  if ((sizedHandleOf(volume) !== undefined) !== (layout === 'image'))
    return refuse(`has another kind of volume than the source's; ${elsewhere}`);
  if (holdOf(volume) && !isBeingFilled(volume))
    return refuse(`is ${holdOf(volume)}; finish that first, see "skiff volume list"`);
  const size = storageOf(sourceVolume?.spec.capacity);
  if (layout === 'image' && sourceVolume && compareQuantities(size, storageOf(volume.spec.capacity)) !== 0)
    notes.push(`The restored volume of ${title} has its earlier size, ${size}.`);
  if (!replaces || !nodes.some((node) => node.metadata.name === own.node && isNodeReady(node))) return;
  const bare = (await podsUsing(client, own)).filter(
    ({ metadata }) => !metadata.ownerReferences?.some(({ controller }) => controller),
  );
  if (bare.length > 0)
    refuse(
      `is used by the pod ${bare.map(({ metadata }) => metadata.name).join(', ')}, which nothing would recreate; delete it first`,
    );
}
