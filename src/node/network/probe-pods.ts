import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';
import { realClock } from '../../lib/async/clock.ts';
import { slowdown } from '../../lib/async/patience.ts';
import { jsonParse } from '../../lib/json-parse.ts';
import { familyOf } from '../../lib/net/ip.ts';
import { entryFile } from '../../lib/process/entry-file.ts';
import { run, systemEnv } from '../../lib/process/run.ts';
import { addressCommand, gatewayOf, hostRange, lastAddress, testPodOf } from '../dataplane/host-state.ts';
import { PATH_PROBE_PORTS } from '../dataplane/names.ts';
import { errorOf, handshake } from './path-probe/attempts.ts';
import type { ProbeErrors, ProbeRequest, ProbeTargets } from './probe-pods-child.ts';

export type { ProbeErrors, ProbeTargets };

const timeLimitMs = () => Math.round(30_000 * slowdown());

/**
 * Sends real packets from a network namespace that is wired like a pod. It and its peer use the first and the last
 * address of the node's range, which host-local never leases, so no image, runtime or free address is needed.
 */
export async function probeFromPod(
  podCIDR: string,
  targets: ProbeTargets,
  mtu?: number,
): Promise<ProbeErrors & { readonly fromHost: string }> {
  const lock = await acquireLock(podCIDR);
  const client = startProbePod(testPodOf(podCIDR), mtu);
  const server = startProbePod(lastAddress(podCIDR), mtu);
  try {
    for (const pod of [client, server]) await pod.attach(gatewayOf(podCIDR));
    const [answer, fromHost] = await Promise.all([
      client.ask(JSON.stringify({ ...targets, pod: server.address } satisfies ProbeRequest)),
      errorOf(handshake, { host: server.address, port: PATH_PROBE_PORTS.tcp }),
    ]);
    const errors: ProbeErrors = jsonParse(answer);
    return { ...errors, fromHost };
  } finally {
    await Promise.all([client.close(), server.close()]);
    lock.close();
  }
}

function startProbePod(address: string, mtu: number | undefined) {
  const size = mtu ? ` mtu ${mtu}` : '';
  const link = `veth${randomBytes(4).toString('hex')}`;
  const child = spawn('unshare', ['--net', process.execPath, entryFile('probe-pods-child', import.meta.url)], {
    env: systemEnv(),
    timeout: timeLimitMs(),
  });
  let failure = 'the probe process exited';
  child.stderr.once('data', (chunk: Buffer) => {
    failure = chunk.toString().trim();
  });
  const closed = once(child, 'close').catch((error: Error) => {
    failure = error.message;
  });
  child.stdin.on('error', () => {});
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => {
    const next = await lines.next();
    if (!next.done) return next.value;
    await closed;
    throw new Error(failure);
  };
  return {
    address,
    async attach(gateway: string): Promise<void> {
      await readLine();
      const outside = [
        `link add ${link} up${size} type veth peer name eth0${size} netns ${child.pid}`,
        addressCommand('replace', gateway, link),
        `route replace ${hostRange(address)} dev ${link} scope host`,
        // Neighbour solicitations for forwarded packets need a link-local address, and the automatic one takes a
        // second.
        ...(familyOf(address) === 'IPv6' ? [`address add fe80::1/64 dev ${link} nodad`] : []),
      ];
      const inside = [
        'link set eth0 up',
        addressCommand('replace', address, 'eth0'),
        `route add ${gateway} dev eth0`,
        `route add default via ${gateway}`,
      ];
      await run('ip', ['-batch', '-'], outside.join('\n'));
      await run('nsenter', [`--net=/proc/${child.pid}/ns/net`, 'ip', '-batch', '-'], inside.join('\n'));
    },
    ask(line: string): Promise<string> {
      child.stdin.write(`${line}\n`);
      return readLine();
    },
    async close(): Promise<void> {
      // Deleting the namespace also deletes the link, but only some time after the process exits.
      await run('ip', ['link', 'del', link]).catch(() => {});
      child.stdin.end();
      await closed;
    },
  };
}

/** Concurrent probes would share addresses. An abstract socket is per network namespace and dies with its process. */
async function acquireLock(podCIDR: string): Promise<Server> {
  const deadline = realClock.now() + timeLimitMs();
  for (;;) {
    const lock = createServer((socket) => socket.destroy()).listen(`\0skiff-probe-${podCIDR}`);
    try {
      await once(lock, 'listening');
      return lock;
    } catch (cause) {
      if (realClock.now() > deadline) throw new Error('another probe of this node is still running', { cause });
      // Not clock.sleep, whose timer does not keep the process alive.
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}
