import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ServerUnaryCall, sendUnaryData } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { startCollector } from '../../../../test/support/otlp-collector.ts';
import { startTracer } from '../../../kube/component-base/tracing/start.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { loadProto } from '../../../lib/proto.ts';
import { serveSocket } from '../../kubelet/plugins/socket-server.ts';
import { CriClient } from './client.ts';
import { criProto } from './schema.ts';

it('sends a huge grace period without overflow, and a hook without a deadline', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'cri-'));
  const calls: { timeout: number; deadline: number }[] = [];
  const handle = (call: ServerUnaryCall<{ timeout: string }, object>, respond: sendUnaryData<object>) => {
    calls.push({ timeout: Number(call.request.timeout), deadline: Number(call.getDeadline()) });
    respond(null, {});
  };
  const service = loadProto('runtime.v1', criProto).service('runtime.v1.RuntimeService');
  const server = await serveSocket(join(dir, 's'), (grpc) =>
    grpc.addService(service, { ExecSync: handle, StopContainer: handle }),
  );
  const cri = new CriClient(join(dir, 's'));
  onTestFinished(() => {
    cri.close();
    server.stop();
    rmSync(dir, { recursive: true });
  });
  await cri.stopContainer('c', 9e12);
  await cri.execSync('c', ['drain'], 0);
  expect(calls).toMatchObject([{ timeout: 2 ** 31 - 1 }, { timeout: 0, deadline: Number.POSITIVE_INFINITY }]);
});

it('tells when the stop of a container has ended, also if it fails', async () => {
  const cri = new CriClient(join(tmpdir(), 'cri-that-does-not-exist'));
  onTestFinished(() => cri.close());
  const ends: string[] = [];
  const stop = cri.stopContainer('c', 1).catch(() => ends.push('failed'));
  await Promise.all(['c', 'other'].map((id) => cri.untilStopEnds(id).then(() => ends.push(id))));
  await stop;
  expect([ends[0], ends.toSorted()]).toEqual(['other', ['c', 'failed', 'other']]);
});

it('passes the context of its span to the runtime, and keeps the request out of the span', async () => {
  using collector = await startCollector();
  const dir = mkdtempSync(join(tmpdir(), 'cri-'));
  const parents: unknown[] = [];
  const handle = (call: ServerUnaryCall<object, object>, respond: sendUnaryData<object>) => {
    parents.push(...call.metadata.get('traceparent'));
    respond({ code: 5, details: 'cannot run hunter2' });
  };
  const service = loadProto('runtime.v1', criProto).service('runtime.v1.RuntimeService');
  const server = await serveSocket(join(dir, 's'), (grpc) => grpc.addService(service, { ExecSync: handle }));
  using cri = new CriClient(join(dir, 's'));
  onTestFinished(() => {
    server.stop();
    rmSync(dir, { recursive: true });
  });
  const configuration = { endpoint: collector.endpoint, samplingRatePerMillion: 1_000_000 };
  cri.tracer = await startTracer({ configuration, resource: {}, clock: realClock, log: silent });
  await expect(cri.execSync('c', ['hunter2'], 1)).rejects.toThrow('cannot run');
  await cri.tracer.stop();
  expect(collector.spans).toMatchObject([
    {
      name: 'runtime.v1.RuntimeService/ExecSync',
      hasFailed: true,
      attributes: { 'rpc.response.status_code': 'NotFound' },
    },
  ]);
  expect(parents).toEqual(collector.spans.map(({ traceId, id }) => `00-${traceId}-${id}-01`));
  expect(JSON.stringify(collector.spans)).not.toContain('hunter2');
});
