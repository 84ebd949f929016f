/** Runs in one network namespace: serves its hosts' ports, and sends the probes that its parent asks for. */

import { get } from 'node:http';
import { isIPv6 } from 'node:net';
import { clientIP, hosts, places, servicePorts, targetPorts } from './addresses.ts';
import { type Connection, isAnswer, listenTcp, listenUdp, open } from './connection.ts';
import type { Outcome, Probe, ProbeRequest } from './probes.ts';
import { serve } from './rpc.ts';

/** Enough that each of four endpoints gets some, and that they do not all return to theirs by chance. */
const CLIENTS = 48;
const BURST = 4;
const PARALLEL_PROBES = 40;

const place = process.argv.at(-1);
const own = Object.entries(places).find(([name]) => name === place)?.[1] ?? [];
for (const port of [...targetPorts, ...(place === 'remote' ? servicePorts : [])]) await listenTcp(port);
for (const address of own.flatMap((name) => hosts[name]))
  for (const port of targetPorts) await listenUdp(address, port);

const unique = (outcomes: readonly string[]): Outcome => [...new Set(outcomes)].sort();
const serverOf = (outcome: string) => outcome.replace(/ from .*/, '');
const clientAddress = ({ host }: Probe, n: number) => clientIP(n)[isIPv6(host) ? 1 : 0];

async function askOnce(probe: Probe, source: string | undefined, timeoutMs: number): Promise<string> {
  const connection = open(probe, source);
  return connection.ask(timeoutMs).finally(connection.close);
}

/** Connects until no further answer is likely, or until it has all of `expected`. */
async function spread(probe: Probe, { timeoutMs, missChance }: ProbeRequest, expected?: Outcome): Promise<Outcome> {
  const seen = new Set<string>();
  for (let sent = 0, quiet = 0; ; ) {
    const source = () => (probe.kind === 'clients' ? clientAddress(probe, 100 + (sent++ % 150)) : probe.source);
    for (const outcome of await Promise.all(Array.from({ length: BURST }, () => askOnce(probe, source(), timeoutMs)))) {
      quiet = seen.has(outcome) ? quiet + 1 : 0;
      seen.add(outcome);
    }
    const isComplete = expected ? expected.every((one) => seen.has(one)) : seen.size >= probe.endpoints;
    if (isComplete || (seen.size / (seen.size + 1)) ** quiet < missChance) return unique([...seen]);
  }
}

/** With session affinity one client keeps one endpoint, and which one is chance. */
async function sticky(probe: Probe, { timeoutMs }: ProbeRequest): Promise<Outcome> {
  const seen = [await askOnce(probe, probe.source, timeoutMs)];
  while (seen.length < 5 && seen.every(isAnswer)) seen.push(await askOnce(probe, probe.source, timeoutMs));
  return unique(seen).length === 1 && seen.every(isAnswer) ? ['one endpoint'] : unique(seen);
}

function health({ host, port }: Probe, { timeoutMs }: ProbeRequest): Promise<Outcome> {
  return new Promise((resolve) => {
    const request = get({ host, port, path: '/healthz', agent: false, timeout: 5000 + timeoutMs }, async (response) => {
      const body = JSON.stringify(JSON.parse(Buffer.concat(await response.toArray()).toString()));
      const headers = Object.entries(response.headers).filter(([name]) => /^(x-|content-type)/.test(name));
      resolve([`${response.statusCode} ${body}`, ...headers.map((header) => header.join(': ')).sort()]);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', ({ code }: NodeJS.ErrnoException) =>
      resolve([code === 'ECONNREFUSED' ? 'refused' : 'dropped']),
    );
  });
}

interface Client {
  readonly first: string;
  readonly ask: (timeoutMs: number) => Promise<string>;
}

/** The clients of the last round, by probe. */
const waiting = new Map<string, Client[]>();
let connections: Connection[] = [];

/** Clients that keep their socket, or under session affinity only their address. */
async function arrive(probe: Probe, { timeoutMs }: ProbeRequest): Promise<Outcome> {
  const client = async (n: number): Promise<Client> => {
    const source = probe.from === 'outside' ? clientAddress(probe, n) : probe.source;
    const connection = probe.keepsSocket ? open(probe, source) : undefined;
    if (connection) connections.push(connection);
    const ask = (ms: number) => connection?.ask(ms) ?? askOnce(probe, source, ms);
    return { first: serverOf(await ask(timeoutMs)), ask };
  };
  const clients = await Promise.all(Array.from({ length: CLIENTS }, (_, i) => client(i + 1)));
  // A connection that was not established does not return.
  const isOver = ({ first }: Client) => probe.protocol === 'TCP' && probe.keepsSocket && !first.includes(':');
  waiting.set(
    probe.id,
    clients.filter((one) => !isOver(one)),
  );
  return unique(clients.map(({ first }) => first));
}

/** Says for each server of the last round what became of its clients. */
async function comeBack({ id }: Probe, { timeoutMs }: ProbeRequest): Promise<Outcome> {
  const clients = waiting.get(id) ?? [];
  const now = await Promise.all(clients.map(({ ask }) => ask(timeoutMs)));
  const fates = clients.map(({ first }, i) => ({ first, outcome: now[i] ?? '' }));
  return unique(
    [...Map.groupBy(fates, ({ first }) => first)].map(([first, group]) => {
      const others = group.filter(({ outcome }) => serverOf(outcome) !== first);
      const fate = unique(others.map(({ outcome }) => (isAnswer(outcome) ? 'moves' : outcome)));
      return `${first} ${fate.join() || 'stays'}`;
    }),
  );
}

const senders = { spread, clients: spread, sticky, health, arrive, return: comeBack };

serve(async (request: ProbeRequest) => {
  if (request.closeEarlier) {
    for (const connection of connections) connection.close();
    connections = [];
  }
  const outcomes: Outcome[] = [];
  const queue = request.probes.entries();
  const work = async () => {
    for (const [i, probe] of queue) outcomes[i] = await senders[probe.kind](probe, request, request.expected?.[i]);
  };
  await Promise.all(Array.from({ length: PARALLEL_PROBES }, work));
  return outcomes;
});
