// The node's steps of a capture. See src/node/volumes/capture.

import * as v from 'valibot';
import { loadKubeconfig } from '../../../kube/client/http/kubeconfig.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { converted, strings, validate } from '../../../lib/validate.ts';
import {
  beginCapture,
  type CaptureRequest,
  type CaptureResult,
  finishCapture,
  NodeVolumes,
} from '../../../node/volumes/exports.ts';
import type { VolumePlace } from '../model/backup.ts';
import { type BaseContext, withOwnVolumes } from '../model/context.ts';
import type { Site } from './destination.ts';

const MAX_TEXT_LENGTH = 500;

export const agentMessage = v.optional(converted(v.string(), (text) => text.slice(0, MAX_TEXT_LENGTH)));

export const agentOf = (context: BaseContext, node: string): NodeVolumes =>
  new NodeVolumes({ ...context, config: loadKubeconfig(context.paths.adminKubeconfig) }, node);

/** On a disk that has no room for a workspace, the volumes are still read, without a pause. */
export async function withSite(context: BaseContext, place: VolumePlace, work: (site: Site) => Promise<void>) {
  if (place.isLocal)
    return withOwnVolumes(context.paths.localVolumes, async (own) => {
      const run = (workspace: string) => work({ ...context, volumes: own.withAnyNames(), workspace });
      let running: Promise<void> | undefined;
      await own
        .withScratch((workspace) => (running = run(workspace)))
        .catch((error: unknown) =>
          !running && isErrno(error, 'ENOSPC', 'EDQUOT', 'EROFS', 'EACCES') ? run('') : Promise.reject(error),
        );
    });
  const agent = agentOf(context, place.node);
  await using workspace = await agent.openWorkspace().catch(() => undefined);
  await work({ agent, workspace: workspace?.id });
}

export async function beginAt(site: Site, names: readonly string[]): Promise<void> {
  if (!site.workspace)
    throw new Error(
      'agent' in site
        ? `upgrade Skiff on node ${site.agent.node}, or make room on its disk`
        : `${site.volumes.path} is full or cannot be written`,
    );
  if (!('agent' in site)) return beginCapture(site, names);
  await site.agent.capture('begin', { workspace: site.workspace, names: [...names] });
}

export async function finishAt(site: Site, request: CaptureRequest): Promise<CaptureResult> {
  if (!('agent' in site)) return finishCapture(site, request);
  const answer = await site.agent.capture('finish', { ...request, workspace: site.workspace });
  return validate(v.object({ captured: strings, problem: agentMessage }), answer);
}
