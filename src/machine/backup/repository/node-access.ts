// Works where a volume is: in this process for this machine's nodes, and else through the node's agent.
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { Fields } from '../../../lib/json-fields.ts';
import {
  beginCapture,
  type CaptureRequest,
  type CaptureResult,
  finishCapture,
  isSnapshotId,
  NodeVolumes,
  restoreVolume,
  rollbackLabel,
  type SaveResult,
  saveVolume,
} from '../../../node/volumes/exports.ts';
import { withOwnVolumes } from '../model/context.ts';
import { loadRequestFor, repositoryOf, type VolumeEntry } from './catalog.ts';
import type { ClusterContext } from './context.ts';

const MAX_WARNING_LENGTH = 500;

/** The steps of one capture on a node. */
export interface NodeCapture {
  begin(names: readonly string[]): Promise<void>;
  finish(request: CaptureRequest): Promise<CaptureResult>;
  save(name: string, repository: string, part: 'live' | 'captured'): Promise<SaveResult>;
}

const textIn = (answer: Fields, key: string) =>
  answer.has(key) ? answer.string(key).slice(0, MAX_WARNING_LENGTH) : undefined;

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
  const answer = await target.serve(repository, (storage, stalled) => {
    const signal = AbortSignal.any([stalled, ...(context.signal ? [context.signal] : [])]);
    return new NodeVolumes({ ...context, signal }, node).runRestic(operation, name, { ...request, password }, storage);
  });
  return new Fields(answer);
}

export function withCapture<T>(
  context: ClusterContext,
  node: string,
  work: (capture: NodeCapture) => Promise<T>,
): Promise<T> {
  if (!context.localNodes.has(node)) return withRemoteCapture(context, node, work);
  return withOwnVolumes(context.paths.localVolumes, (volumes) =>
    volumes.withScratch((workspace) =>
      work({
        begin: (names) => beginCapture({ ...context, volumes, workspace }, names),
        finish: (request) => finishCapture({ ...context, volumes, workspace }, request),
        save: async (name, repository, part) =>
          saveVolume(
            { ...context, volumes, name, repository: await context.target.volume(repository) },
            part === 'captured' ? workspace : undefined,
          ),
      }),
    ),
  );
}

async function withRemoteCapture<T>(
  context: ClusterContext,
  node: string,
  work: (capture: NodeCapture) => Promise<T>,
): Promise<T> {
  const agent = new NodeVolumes(context, node);
  await using workspace = await agent.openWorkspace();
  return await work({
    async begin(names) {
      if (!workspace) throw new Error(`upgrade Skiff on node ${node}`);
      await agent.capture('begin', { workspace: workspace.id, names: [...names] });
    },
    async finish({ names, pods, pauseMs }) {
      const answer = new Fields(
        await agent.capture('finish', { workspace: workspace?.id, names: [...names], pods: [...pods], pauseMs }),
      );
      return { captured: answer.strings('captured'), problem: textIn(answer, 'problem') };
    },
    async save(name, repository, part) {
      // An agent of an earlier release requires `pods` and `pauseMs`, and syncs the volume first if it has a pod.
      const request = part === 'captured' ? { workspace: workspace?.id } : { pods: [''], pauseMs: 0 };
      const answer = await onNode(context, node, name, repository, 'backup', request);
      const saved = answer.object('saved');
      if (!isSnapshotId(saved.string('snapshot'))) throw new Error(`node ${node} named no snapshot`);
      return {
        saved: {
          snapshot: saved.string('snapshot'),
          bytes: saved.number('bytes'),
          addedBytes: saved.number('addedBytes'),
        },
        hasChanged: answer.isTrue('hasChanged'),
        warning: textIn(answer, 'warning'),
      };
    },
  });
}

/** Returns where the node keeps the data that this replaced, if any. With a workspace of the node, it only stages the data there. */
export async function restoreOn(
  context: ClusterContext,
  node: string,
  name: string,
  entry: VolumeEntry,
  workspace?: string,
): Promise<string | undefined> {
  if (context.localNodes.has(node)) {
    const [repository, label] = [await context.target.volume(repositoryOf(entry)), rollbackLabel(context.clock.now())];
    return withOwnVolumes(context.paths.localVolumes, (volumes) =>
      restoreVolume({ ...context, volumes, name, repository }, loadRequestFor(entry), {
        label,
        workspace: workspace && volumes.workspace(workspace, node),
      }),
    );
  }
  const { changes, ...request } = loadRequestFor(entry);
  if (changes && !workspace) {
    const agent = new NodeVolumes(context, node);
    await using own = await agent.openWorkspace();
    if (!own) throw new Error(`node ${node} cannot read this backup: upgrade Skiff there`);
    await restoreOn(context, node, name, entry, own.id);
    return await agent.switchTo(name, own.id, name);
  }
  const answer = await onNode(context, node, name, repositoryOf(entry), 'restore', { ...request, workspace });
  if (changes) await onNode(context, node, name, repositoryOf(entry), 'restore', { ...request, changes, workspace });
  return answer.has('kept') ? answer.string('kept') : undefined;
}
