// How a command on the node's machine has the kubelet stop its pods: HTTP on a socket that only root may use.
//   POST /pause                     one line of JSON with the pods; the node resumes when this connection closes
//   POST /hooks?pod=KEY&seconds=N   responds once its preStop hooks have run; for a pod with `hasEarlyHooks`
//   POST /stop?pod=KEY&seconds=N    responds once the pod has stopped
//   POST /checks[?outside]          runs the node's health checks, and responds with their results
import { once } from 'node:events';
import { chmod, rm } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { PausedPods, PodToStop } from './stop-order.ts';

export async function serveStopSocket(
  socket: string,
  pause: () => PausedPods,
  runChecks?: (withOutside: boolean) => Promise<object>,
): Promise<{ stop(): void }> {
  const offered = new Map<string, PodToStop>();
  let nextKey = 0;
  const offer = (response: ServerResponse) => {
    const paused = pause();
    const pods = paused.pods.map((pod) => ({ ...pod, key: String(nextKey++), hasEarlyHooks: !!pod.runHooks }));
    for (const pod of pods) offered.set(pod.key, pod);
    response.once('close', () => {
      for (const { key } of pods) offered.delete(key);
      paused.resume();
    });
    response.write(`${JSON.stringify({ pods })}\n`);
  };
  const server = createServer(({ method, url = '' }, response) => {
    if (method === 'POST' && url === '/pause') return offer(response);
    const fail = (error: unknown) => response.writeHead(500).end(`${messageOf(error)}\n`);
    if (method === 'POST' && runChecks && /^\/checks(\?outside)?$/.test(url))
      return void runChecks(url.includes('?')).then((results) => response.end(JSON.stringify(results)), fail);
    const [, action, key = '', seconds] = /^\/(hooks|stop)\?pod=(\d+)&seconds=(\d+)$/.exec(url) ?? [];
    const pod = method === 'POST' ? offered.get(key) : undefined;
    const run = action === 'hooks' ? pod?.runHooks : pod?.stop;
    if (!run) return void response.writeHead(404).end('the node is not paused\n');
    run(Number(seconds)).then(() => response.end('\n'), fail);
  });
  await rm(socket, { force: true });
  await once(server.listen(socket), 'listening');
  await chmod(socket, 0o600);
  return { stop: () => server.close().closeAllConnections() };
}
