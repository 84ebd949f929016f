// Works where a volume is: in this process for this machine's nodes, and else through the node's agent.

import * as v from 'valibot';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { isTrue, validate } from '../../../lib/validate.ts';
import {
  isSnapshotId,
  NodeVolumes,
  restoreVolume,
  rollbackLabel,
  type SaveResult,
  saveVolume,
} from '../../../node/volumes/exports.ts';
import type { Part, Site } from '../capture/destination.ts';
import { agentMessage } from '../capture/site.ts';
import { withOwnVolumes } from '../model/context.ts';
import { loadRequestFor, repositoryOf, type VolumeEntry } from './catalog.ts';
import type { ClusterContext } from './context.ts';

async function onNode(
  context: ClusterContext,
  node: string,
  name: string,
  repository: string,
  operation: 'backup' | 'restore',
  request: JsonObject,
) {
  const { target } = context;
  const { password } = await target.volume(repository);
  return target.serve(repository, (storage, stalled) => {
    const signal = AbortSignal.any([stalled, ...(context.signal ? [context.signal] : [])]);
    return new NodeVolumes({ ...context, signal }, node).runRestic(operation, name, { ...request, password }, storage);
  });
}

const saveResult = v.object({
  saved: v.object({ snapshot: v.string(), bytes: v.number(), addedBytes: v.number(), holes: v.optional(v.number()) }),
  hasChanged: isTrue,
  warning: agentMessage,
});

export async function saveAt(
  context: ClusterContext,
  site: Site,
  name: string,
  repository: string,
  part: Part,
): Promise<SaveResult> {
  const { workspace } = site;
  if (!('agent' in site)) {
    const work = { ...site, name, repository: await context.target.volume(repository) };
    return saveVolume(work, part);
  }
  // An agent of an earlier release requires `pods` and `pauseMs`, and syncs the volume first if it has a pod.
  const request = part === 'captured' ? { workspace } : { live: workspace, pods: [''], pauseMs: 0 };
  const answer = validate(saveResult, await onNode(context, site.agent.node, name, repository, 'backup', request));
  if (!isSnapshotId(answer.saved.snapshot)) throw new Error(`node ${site.agent.node} named no snapshot`);
  return answer;
}

/** Stages the data as `name` in a workspace of the node. */
export async function restoreOn(
  context: ClusterContext,
  node: string,
  name: string,
  entry: VolumeEntry,
  workspace: string,
): Promise<unknown> {
  if (context.localNodes.has(node)) {
    const [repository, label] = [await context.target.volume(repositoryOf(entry)), rollbackLabel(context.clock.now())];
    return withOwnVolumes(context.paths.localVolumes, (volumes) =>
      restoreVolume({ ...context, volumes, name, repository }, loadRequestFor(entry), {
        label,
        workspace: volumes.workspace(workspace, node),
      }),
    );
  }
  const { changes, ...request } = loadRequestFor(entry);
  await onNode(context, node, name, repositoryOf(entry), 'restore', { ...request, workspace });
  return changes && onNode(context, node, name, repositoryOf(entry), 'restore', { ...request, changes, workspace });
}
