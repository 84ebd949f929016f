import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../../test/support/free-port.ts';
import { sampledBy, startCollector } from '../../../../test/support/otlp-collector.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { warningsTo } from '../../../lib/log.ts';
import { collectorUrl, type TracingConfiguration, tracingProblem } from './configuration.ts';
import { MAX_QUEUED_SPANS } from './exporter.ts';
import { MAX_TEXT_LENGTH } from './sdk.ts';
import { startTracer } from './start.ts';

const CALLER = 'ab'.repeat(16);

async function start(configuration: TracingConfiguration) {
  const warnings: string[] = [];
  const log = warningsTo((warning) => warnings.push(warning));
  const tracer = await startTracer({ configuration, resource: { 'service.name': 'test' }, clock: realClock, log });
  return { tracer, warnings };
}

test.each([
  ['collector:80', 'dns://collector:80'],
  ['dns:///[::1]:4317', 'dns://[::1]:4317'],
  ['unix:///run/otlp.sock', 'unix:///run/otlp.sock'],
  ['http://collector:4317', undefined],
  ['me:secret@collector:4317', undefined],
  ['collector:99999', undefined],
])('the endpoint "%s" is %s', (endpoint, url) => {
  expect(collectorUrl(endpoint)).toBe(url);
  expect(tracingProblem({ endpoint }) ?? '').toMatch(url ? /^$/ : /^endpoint: must be HOST:PORT/);
});

test.each([-1, 1_000_001])('a sampling rate of %d is refused', (samplingRatePerMillion) => {
  expect(tracingProblem({ samplingRatePerMillion })).toMatch(/is not between 0 and 1000000$/);
});

test('a trusted caller decides on sampling, and another is only linked', async () => {
  using collector = await startCollector();
  for (const samplingRatePerMillion of [0, 1_000_000]) {
    const { tracer } = await start({ endpoint: collector.endpoint, samplingRatePerMillion });
    const unsampled = { traceparent: sampledBy(CALLER).traceparent.replace(/1$/, '0') };
    tracer.server(`trusted ${samplingRatePerMillion}`, { headers: sampledBy(CALLER), isTrusted: true }).end();
    tracer.server(`untrusted ${samplingRatePerMillion}`, { headers: sampledBy(CALLER), isTrusted: false }).end();
    tracer.server(`unsampled ${samplingRatePerMillion}`, { headers: unsampled, isTrusted: true }).end();
    await tracer.stop();
  }
  expect(collector.spans.map(({ name, traceId, links }) => [name, traceId === CALLER, links])).toEqual([
    ['trusted 0', true, []],
    ['trusted 1000000', true, []],
    ['untrusted 1000000', false, [CALLER]],
  ]);
});

test('a call belongs to the work that is under way, and not to work that has ended', async () => {
  using collector = await startCollector();
  const { tracer } = await start({ endpoint: collector.endpoint, samplingRatePerMillion: 1_000_000 });
  const later = Promise.withResolvers<void>();
  const work = tracer.trace('sync', { long: 'x'.repeat(10_000) }, async () => {
    await Promise.resolve();
    tracer.client('during').end();
    setTimeout(() => later.resolve(tracer.client('after').end()), 1);
    throw new Error('failed');
  });
  await expect(work).rejects.toThrow('failed');
  await later.promise;
  await tracer.stop();
  const [during, sync, after] = collector.spans;
  expect(sync).toMatchObject({ name: 'sync', hasFailed: true, attributes: { long: 'x'.repeat(MAX_TEXT_LENGTH) } });
  expect([during?.parentId, after?.name, after?.parentId]).toEqual([sync?.id, 'after', '']);
});

test('the collector can have a Unix socket', async () => {
  using collector = await startCollector(`unix://${tmpdir()}/${randomUUID()}`);
  const { tracer } = await start({ endpoint: collector.endpoint, samplingRatePerMillion: 1_000_000 });
  tracer.client('call').end();
  await tracer.stop();
  expect(collector.spans).toMatchObject([{ name: 'call', resource: { 'service.name': 'test' } }]);
});

test('the collector is reached without the proxy of the environment', async () => {
  using collector = await startCollector();
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('https_proxy', `http://127.0.0.1:${await freePort()}`).stubEnv('no_proxy', '');
  const { tracer } = await start({ endpoint: collector.endpoint, samplingRatePerMillion: 1_000_000 });
  tracer.client('call').end();
  await tracer.stop();
  expect([collector.spans.length, process.env.no_grpc_proxy]).toEqual([1, undefined]);
});

test.each([
  [1, /has failed: .*ECONNREFUSED/],
  [2 * MAX_QUEUED_SPANS, /is too slow/],
])('a dead collector is logged once after %d spans', async (count, why) => {
  const endpoint = `127.0.0.1:${await freePort()}`;
  const { tracer, warnings } = await start({ endpoint, samplingRatePerMillion: 1_000_000 });
  for (let i = 0; i < count; i++) tracer.client('call').end();
  await tracer.stop();
  expect(warnings).toEqual([expect.stringMatching(why)]);
});
