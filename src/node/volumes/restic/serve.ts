// The agent's side of a backup or restore. restic reaches one repository through the request's own connection,
// so the node has no credentials for the storage, and no access to it afterwards.
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import * as v from 'valibot';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { validate } from '../../../lib/validate.ts';
import type { Channel } from '../transfer/channel.ts';
import { loadChanges, restoreVolume } from './load.ts';
import { saveVolume, type VolumeWork } from './save.ts';

const requestSchema = v.looseObject({
  password: v.string(),
  workspace: v.optional(v.string()),
  live: v.optional(v.string()),
  changes: v.optional(v.string()),
});
const loadSchema = v.object({
  snapshot: v.string(),
  source: v.string(),
  bytes: v.number(),
  holes: v.optional(v.number(), 0),
});

export async function serveRestic(
  operation: 'backup' | 'restore',
  { channel, label, ...call }: Omit<VolumeWork, 'repository'> & { readonly channel: Channel; readonly label: string },
): Promise<JsonObject> {
  const request = validate(requestSchema, await channel.request());
  const access = (restic: Duplex) => {
    // restic fails by itself when its connection ends.
    pipeline(channel.data(), restic).catch(() => restic.destroy());
    channel.sendData(restic, { isInteractive: true }).catch(() => restic.destroy());
  };
  const work = { ...call, repository: { password: request.password, access } };
  const workspace = request.workspace !== undefined ? call.volumes.workspace(request.workspace) : undefined;
  if (operation === 'backup') {
    const live = request.live !== undefined ? call.volumes.workspace(request.live) : undefined;
    const { saved, ...rest } = await saveVolume(
      { ...work, workspace: workspace ?? live },
      workspace ? 'captured' : 'live',
    );
    return { ...rest, saved: { ...saved } };
  }
  const load = validate(loadSchema, request);
  if (request.changes === undefined) return { kept: await restoreVolume(work, load, { label, workspace }) };
  if (!workspace) throw new Error('workspace is missing');
  // A connection serves one restic, so the changes come in a second request.
  await loadChanges(work, { ...load, changes: request.changes }, workspace);
  return {};
}
