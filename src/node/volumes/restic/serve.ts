// The agent's side of a backup or restore. restic reaches one repository through the request's own connection,
// so the node has no credentials for the storage, and no access to it afterwards.
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import type { Channel } from '../transfer/channel.ts';
import { loadChanges, restoreVolume } from './load.ts';
import { saveVolume, type VolumeWork } from './save.ts';

export async function serveRestic(
  operation: 'backup' | 'restore',
  { channel, label, ...call }: Omit<VolumeWork, 'repository'> & { readonly channel: Channel; readonly label: string },
): Promise<JsonObject> {
  const request = await channel.request();
  const access = (restic: Duplex) => {
    // restic fails by itself when its connection ends.
    pipeline(channel.data(), restic).catch(() => restic.destroy());
    channel.sendData(restic, { isInteractive: true }).catch(() => restic.destroy());
  };
  const work = { ...call, repository: { password: request.string('password'), access } };
  const workspace = request.has('workspace') ? call.volumes.workspace(request.string('workspace')) : undefined;
  if (operation === 'backup') {
    const live = request.has('live') ? call.volumes.workspace(request.string('live')) : undefined;
    const { saved, ...rest } = await saveVolume(
      { ...work, workspace: workspace ?? live },
      workspace ? 'captured' : 'live',
    );
    return { ...rest, saved: { ...saved } };
  }
  const load = {
    snapshot: request.string('snapshot'),
    source: request.string('source'),
    bytes: request.number('bytes'),
    holes: request.has('holes') ? request.number('holes') : 0,
  };
  if (!request.has('changes')) return { kept: await restoreVolume(work, load, { label, workspace }) };
  // A connection serves one restic, so the changes come in a second request.
  await loadChanges(
    work,
    { ...load, changes: request.string('changes') },
    call.volumes.workspace(request.string('workspace')),
  );
  return {};
}
