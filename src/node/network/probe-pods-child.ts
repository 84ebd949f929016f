// Accepts connections, and runs the probes that standard input names. Exits when that closes, so it cannot leak.

import { Resolver } from 'node:dns/promises';
import { createServer, isIPv6 } from 'node:net';
import { createInterface } from 'node:readline';
import { jsonParse } from '../../lib/json-parse.ts';
import { PATH_PROBE_PORTS } from '../dataplane/names.ts';
import { outsideLookupError } from './outside-lookup.ts';
import { type Endpoint, errorOf, handshake, probeTimeoutMs } from './path-probe/attempts.ts';
import { askAgent } from './path-probe/status-exchange.ts';

export interface ProbeTargets {
  /** Absent: not probed. */
  readonly service?: Endpoint;
  readonly peers?: readonly Endpoint[];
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

async function lookUp({ server, name, expected }: Required<ProbeTargets>['dns']): Promise<void> {
  const timeout = probeTimeoutMs();
  const resolver = new Resolver({ timeout, maxTimeout: timeout, tries: 1 });
  resolver.setServers([server]);
  const [address] = await (isIPv6(expected) ? resolver.resolve6(name) : resolver.resolve4(name));
  if (address !== expected) throw new Error(`wrong answer ${address}`);
}

async function answer(request: ProbeRequest): Promise<void> {
  const [outside, pod, service, dns, ...peers] = await Promise.all([
    request.outside && outsideLookupError(request.outside.timeoutMs, request.outside.server),
    errorOf(handshake, { host: request.pod, port: PORT }),
    errorOf(handshake, request.service),
    errorOf(lookUp, request.dns),
    ...(request.peers ?? []).map((peer) => errorOf((target) => askAgent(target, probeTimeoutMs()), peer)),
  ]);
  process.stdout.write(`${JSON.stringify({ pod, service, dns, peers, outside } satisfies ProbeErrors)}\n`);
}

createServer((socket) => socket.destroy()).listen(PORT, () => process.stdout.write('listening\n'));
createInterface({ input: process.stdin })
  .on('close', () => process.exit())
  .on('line', (line) => void answer(jsonParse(line)));
