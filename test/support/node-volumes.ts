import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { realClock as clock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { VolumeDirectory } from '../../src/node/volumes/images/volume-directory.ts';
import { serveVolume } from '../../src/node/volumes/serve.ts';
import { scratchDirectory } from './backup-fixture.ts';
import { replace } from './fake-host.ts';

/** The search for a volume's users reads the mounts of every process, which takes longer than all else in these tests. */
function hideOtherProcesses(): void {
  const { readdir } = fs.promises;
  onTestFinished(syncBuiltinESMExports);
  replace(fs.promises, 'readdir', async (...args: Parameters<typeof readdir>) =>
    args[0] === '/proc' ? [String(process.pid)] : readdir(...args),
  );
  syncBuiltinESMExports();
}

/** Serves the volume directories of nodes as the API server's node proxy would. */
export async function serveNodeVolumes(...names: string[]) {
  hideOtherProcesses();
  const directories = names.map((owner) => new VolumeDirectory({ path: scratchDirectory(), owner }));
  const stopped = new AbortController();
  const http = createServer((_, response) => response.writeHead(404).end()).on('upgrade', (request, socket, head) => {
    const [, node = '', path] = /^\/api\/v1\/nodes\/([^/]+)\/proxy(.*)/.exec(request.url ?? '') ?? [];
    const volumes = directories[names.indexOf(node)];
    if (!volumes) return void socket.destroy();
    request.url = path;
    void serveVolume({ volumes, clock, log: silent }, { request, socket, head, signal: stopped.signal });
  });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const stop = () => {
    stopped.abort();
    http.close();
  };
  onTestFinished(stop);
  return { server: `http://127.0.0.1:${(http.address() as AddressInfo).port}`, directories, stop };
}
