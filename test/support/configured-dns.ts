import { decode, encode, type RecordType } from 'dns-packet';
import { onTestFinished } from 'vitest';
import { parseCustom } from '../../src/addons/dns/corefile/custom.ts';
import { startDns } from '../../src/addons/dns/dns.ts';
import { parseDnsConfig } from '../../src/addons/dns/rules/config.ts';
import { services } from '../../src/kube/api/core/v1.gen.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { type Exchange, exchangeUdp } from '../../src/node/dataplane/dns-exchange.ts';
import { FakeCluster, makeService } from './proxy-fixtures.ts';

export const cluster = { clusterDomain: 'cluster.local', serviceIP: '10.96.0.10' };

/** Answers with its own address, or for TXT with the name that it was asked for. It has no names that start with "nx". */
const upstream: Exchange = async ({ address }, message, accept) => {
  const { id, questions = [] } = decode(message);
  const found = questions.filter(({ name }) => !name.startsWith('nx'));
  const answers = found.map(({ name, type }) =>
    type === 'TXT' ? { name, type, ttl: 9, data: name } : { name, type: 'A' as const, ttl: 9, data: address },
  );
  const taken = accept(encode({ id, type: 'response', flags: found.length > 0 ? 0 : 3, questions, answers }));
  if (taken === undefined) throw new Error('the answer was not accepted');
  return taken;
};

/** A server with the Services web (10.96.0.50) and ext (ExternalName db.corp), whose default upstream is 192.0.2.9. */
export async function configuredDns(data: Record<string, string>, files: Record<string, string> = {}) {
  const fake = new FakeCluster(realClock);
  const external = { type: 'ExternalName', clusterIP: '', clusterIPs: [], externalName: 'db.corp' } as const;
  fake.put(services, makeService('web', { clusterIP: '10.96.0.50' }), makeService('ext', external));
  const [own, custom] = [parseDnsConfig(data, cluster.clusterDomain), parseCustom(files, cluster)];
  const starting = startDns({
    informers: fake.informers,
    clusterDomain: cluster.clusterDomain,
    bind: [{ address: '127.0.0.1', port: 0 }],
    upstreams: [{ address: '192.0.2.9', port: 53 }],
    config: () => [own.config, custom.config],
    udp: upstream,
    clock: realClock,
    log: silent,
  });
  fake.informers.start();
  const server = await starting;
  onTestFinished(async () => {
    await server.stop();
    fake.informers.stop();
  });
  /** The records' values, or the response code if there are none. Throws unless the first has the name that was asked for. */
  async function ask(name: string, type: RecordType = 'A'): Promise<string> {
    const query = encode({ id: 1, type: 'query', flags: 256, questions: [{ name, type }] });
    const [at = { address: '', port: 0 }] = server.addresses;
    const message = await exchangeUdp(at, query, (answer) => answer, AbortSignal.timeout(5000));
    const { questions = [], answers = [] } = decode(message);
    for (const first of [questions[0], answers[0]])
      if (first && first.name.toLowerCase() !== name.toLowerCase()) throw new Error(`got ${first.name} for ${name}`);
    const rcode = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN'][message.readUInt8(3) & 15] ?? 'other';
    return answers.map((answer) => ('data' in answer ? String(answer.data) : '')).join(' ') || rcode;
  }
  const askAll = async (names: readonly string[], type?: RecordType) =>
    Object.fromEntries(await Promise.all(names.map(async (name) => [name, await ask(name, type)] as const)));
  return { ask, askAll, server, problems: [...own.problems, ...custom.problems] };
}
