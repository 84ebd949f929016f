// Accepts connections, and runs the probes that standard input names. Exits when that closes, so it cannot leak.

import { Resolver } from 'node:dns/promises';
import { connect, createServer, isIPv6 } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { slowdown } from '../../lib/async/patience.ts';
import { isError } from '../../lib/errors/is-error.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { jsonParse } from '../../lib/json-parse.ts';
import { PATH_PROBE_PORTS } from '../dataplane/names.ts';
import { outsideLookupError } from './outside-lookup.ts';
import { askAgent } from './path-probe/status-exchange.ts';

export interface ProbeTargets {
  /** Absent: not probed. */
  readonly service?: { readonly host: string; readonly port: number };
  readonly peers?: readonly { readonly host: string; readonly port: number }[];
  readonly dns?: { readonly server: string; readonly name: string; readonly expected: string };
  /** The server to ask for a name on the internet. */
  readonly outside?: { readonly server: string; readonly timeoutMs: number };
}

/** `pod` is the address of another process like this one. */
export type ProbeRequest = ProbeTargets & { readonly pod: string };

/** For each probe: "" if it succeeded, else the error. */
export type ProbeErrors = Readonly<Record<'pod' | 'service' | 'dns', string>> & {
  readonly peers: readonly string[];
  readonly outside?: string;
};

const PORT = PATH_PROBE_PORTS.tcp;
const TIMEOUT_MS = 1000;
const ATTEMPTS = 3;
const RETRY_MS = 300;

const open = (target: Required<ProbeTargets>['service']) =>
  new Promise((resolve, reject) => {
    const socket = connect({ ...target, timeout: TIMEOUT_MS }, () => resolve(socket.destroy()));
    socket.on('error', reject).on('timeout', () => socket.destroy(new Error('timed out')));
  });

async function lookUp({ server, name, expected }: Required<ProbeTargets>['dns']): Promise<void> {
  // The agent answers this, and the kernel the other probes.
  const timeout = Math.round(TIMEOUT_MS * slowdown());
  const resolver = new Resolver({ timeout, maxTimeout: timeout, tries: 1 });
  resolver.setServers([server]);
  const [address] = await (isIPv6(expected) ? resolver.resolve6(name) : resolver.resolve4(name));
  if (address !== expected) throw new Error(`wrong answer ${address}`);
}

async function errorOf<Target>(probe: (target: Target) => Promise<unknown>, target?: Target): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      if (target) await probe(target);
      return '';
    } catch (error) {
      if (attempt === ATTEMPTS) return isError(error) && 'code' in error ? String(error.code) : messageOf(error);
      await setTimeout(RETRY_MS);
    }
  }
}

async function answer(request: ProbeRequest): Promise<void> {
  const [outside, pod, service, dns, ...peers] = await Promise.all([
    request.outside && outsideLookupError(request.outside.timeoutMs, request.outside.server),
    errorOf(open, { host: request.pod, port: PORT }),
    errorOf(open, request.service),
    errorOf(lookUp, request.dns),
    ...(request.peers ?? []).map((peer) =>
      errorOf((target) => askAgent(target, Math.round(TIMEOUT_MS * slowdown())), peer),
    ),
  ]);
  process.stdout.write(`${JSON.stringify({ pod, service, dns, peers, outside } satisfies ProbeErrors)}\n`);
}

createServer((socket) => socket.destroy()).listen(PORT, () => process.stdout.write('listening\n'));
createInterface({ input: process.stdin })
  .on('close', () => process.exit())
  .on('line', (line) => void answer(jsonParse(line)));
