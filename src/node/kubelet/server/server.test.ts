import { appendFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { type TestKubelet, testKubelet } from '../../../../test/support/test-kubelet.ts';
import type { TokenRequest } from '../../../kube/api/authentication/v1.gen.ts';
import { type ContainerStatus, type Pod, serviceaccounts } from '../../../kube/api/core/v1.gen.ts';
import { clusterrolebindings, clusterroles } from '../../../kube/api/rbac/v1.gen.ts';
import { kubeletConfig } from '../config/load.ts';
import type { RuntimeContainerState, RuntimePod } from '../container/state.ts';
import { logTime } from './log-reader.ts';

let kubelet: TestKubelet;
beforeEach(async () => {
  kubelet = await testKubelet();
});
afterEach(() => kubelet[Symbol.asyncDispose]());

interface Options {
  readonly certificate?: { readonly cert: string; readonly key: string } | undefined;
  readonly token?: string;
  readonly method?: string;
}

function open(path: string, options: Options = {}): Promise<IncomingMessage> {
  const certificate = 'certificate' in options ? options.certificate : kubelet.client;
  return new Promise((resolve, reject) => {
    request(
      {
        port: kubelet.port,
        host: '127.0.0.1',
        path,
        method: options.method ?? 'GET',
        agent: false,
        ca: kubelet.ca,
        ...certificate,
        headers: options.token ? { authorization: `Bearer ${options.token}` } : {},
      },
      resolve,
    )
      .on('error', reject)
      .end();
  });
}

async function get(path: string, options: Options = {}): Promise<string> {
  const response = await open(path, options);
  let body = '';
  for await (const chunk of response) body += chunk;
  return `${response.statusCode} ${body}`;
}

describe('authentication and authorization', () => {
  it('allows the API server by its certificate', async () => {
    expect(await get('/healthz')).toBe('200 ok');
  });

  it.each<[string, () => Options, string]>([
    ['rejects an anonymous request', () => ({ certificate: undefined }), '401 Unauthorized'],
    ['rejects an unknown token', () => ({ certificate: undefined, token: 'x' }), '401 Unauthorized'],
    [
      'rejects an unauthorized user',
      () => ({ certificate: kubelet.certificate({ commonName: 'jane', organizations: ['a', 'b'] }) }),
      '403 Forbidden (user=jane, verb=get, resource=nodes, subresource(s)=[pods proxy])\n',
    ],
    [
      'allows members of system:masters among other groups',
      () => ({ certificate: kubelet.certificate({ commonName: 'root', organizations: ['a', 'system:masters'] }) }),
      '200 {"kind":"PodList"',
    ],
  ])('%s', async (_, options, expected) => {
    expect((await get('/pods', options())).slice(0, expected.length)).toBe(expected);
  });

  it('responds with 400 to a malformed path', async () => {
    for (const path of ['//', '//[', 'http://:x/'])
      expect(await get(path, { certificate: undefined })).toBe('400 Bad Request');
  });

  it('denies exec to a user with only "get"', async () => {
    await kubelet.api.resource(clusterroles).create('', {
      metadata: { name: 'monitoring' },
      rules: [{ apiGroups: [''], resources: ['nodes/proxy'], verbs: ['get'] }],
    });
    await kubelet.api.resource(clusterrolebindings).create('', {
      metadata: { name: 'monitoring' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'monitoring' },
      subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'monitor' }],
    });
    const certificate = kubelet.certificate({ commonName: 'monitor', organizations: [] });
    expect((await get('/pods', { certificate })).slice(0, 4)).toBe('200 ');
    const url = `wss://127.0.0.1:${kubelet.port}/exec/default/web/main?command=id&output=1`;
    const socket = new WebSocket(url, ['v5.channel.k8s.io'], { ca: kubelet.ca, ...certificate });
    const error = await new Promise<Error>((resolve) => socket.on('error', resolve));
    expect([error.message, kubelet.asked]).toEqual(['Unexpected server response: 403', []]);
  });

  it('authorizes a certificate or token through the API server', async () => {
    await kubelet.api.resource(serviceaccounts).create('kube-system', { metadata: { name: 'metrics' } });
    const { status } = await kubelet.api
      .resource(serviceaccounts)
      .createSubresource<object, TokenRequest>('kube-system', 'metrics', 'token', {
        apiVersion: 'authentication.k8s.io/v1',
        kind: 'TokenRequest',
        spec: { expirationSeconds: 3600 },
      });
    const options = { certificate: undefined, token: status.token };
    await kubelet.api.resource(clusterroles).create('', {
      metadata: { name: 'stats' },
      rules: [{ apiGroups: [''], resources: ['nodes/stats'], verbs: ['get'] }],
    });
    await kubelet.api.resource(clusterrolebindings).create('', {
      metadata: { name: 'stats' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'stats' },
      subjects: [{ kind: 'ServiceAccount', namespace: 'kube-system', name: 'metrics' }],
    });
    expect((await get('/stats/summary', options)).slice(0, 4)).toBe('200 ');
    expect(await get('/metrics/resource', options)).toMatch(
      /^403 Forbidden \(user=system:serviceaccount:kube-system:metrics, verb=get, /,
    );
  });
});

describe('diagnostics', () => {
  const restart = async (options: Parameters<typeof testKubelet>[2]) => {
    await kubelet[Symbol.asyncDispose]();
    kubelet = await testKubelet(undefined, undefined, options);
  };

  it.each([
    ['/statusz', 'statusz proxy'],
    ['/flagz', 'configz'],
    ['/runningpods/', 'pods proxy'],
    ['/metrics/slis', 'metrics'],
    ['/debug/pprof/profile?seconds=1', 'proxy'],
  ])('%s needs one of the subresources [%s]', async (path, subresources) => {
    const certificate = kubelet.certificate({ commonName: 'jane', organizations: [] });
    expect(await get(path, { certificate })).toContain(`subresource(s)=[${subresources}]`);
    expect(await get(path)).toMatch(/^200 /);
  });

  it('follows the configuration', async () => {
    const config = kubeletConfig({ enableProfilingHandler: false, featureGates: { ComponentStatusz: false } });
    await restart({ config, flags: () => ({ 'max-pods': '7' }) });
    expect(await get('/debug/pprof/profile')).toBe('405 profiling endpoint is disabled.\n');
    expect(await get('/flagz')).toMatch(/^200 \nkubelet flagz\n.*\nmax-pods=7\n$/);
    expect(await get('/statusz')).toMatch(/^404 /);
    await restart({ config: kubeletConfig({ enableDebuggingHandlers: false }) });
    for (const path of ['/debug/pprof/profile', '/runningpods/', '/flagz'])
      expect(await get(path)).toBe('405 Debug endpoints are disabled.\n');
  });

  it('lists the pods that have a ready sandbox or a running container', async () => {
    const pod = (name: string, ready: boolean, state: RuntimeContainerState): RuntimePod => {
      const times = { createdAt: 1, startedAt: 1, finishedAt: 0, graceSeconds: 30, restartCount: 0, exitCode: 0 };
      const texts = { id: 'c', sandboxId: 's', hash: '', reason: '', message: '', imageId: '', logPath: '' };
      const containers = [{ ...times, ...texts, name: 'main', image: 'web:1', state }];
      return {
        name,
        namespace: 'a',
        uid: name,
        containers,
        sandboxes: [{ id: 's', attempt: 0, ready, createdAt: 1, ips: [] }],
      };
    };
    await restart({
      runtimePods: [pod('runs', true, 'running'), pod('waits', true, 'exited'), pod('ended', false, 'exited')],
    });
    expect(JSON.parse((await get('/runningpods/')).slice(4)).items).toMatchObject([
      {
        metadata: { name: 'runs', namespace: 'a', uid: 'runs' },
        spec: { containers: [{ name: 'main', image: 'web:1' }] },
      },
      { metadata: { name: 'waits' }, spec: { containers: [] } },
    ]);
  });
});

describe('logs', () => {
  const log = '2026-01-02T03:04:05.5Z stdout F hello\n';
  const path = '/containerLogs/default/web/main';
  const withStatus = (status: Partial<ContainerStatus>): Pod => {
    const { pod } = kubelet;
    const [old] = pod.status.containerStatuses ?? [];
    if (!old) throw new Error('no container');
    return { ...pod, status: { ...pod.status, containerStatuses: [{ ...old, ...status }] } };
  };

  it('come from the running container', async () => {
    await writeFile(`${kubelet.logDir}/main.log`, log);
    expect(await get(path)).toBe('200 hello\n');
    expect(await get(`${path}?timestamps=true&tailLines=1`)).toBe('200 2026-01-02T03:04:05.5Z hello\n');
  });

  it('follow until the container ends', async () => {
    await writeFile(`${kubelet.logDir}/main.log`, log);
    const response = await open(`${path}?follow=true`);
    let body = '';
    response.on('data', (chunk) => {
      body += chunk;
    });
    const ended = new Promise((resolve) => response.on('end', resolve));
    await appendFile(`${kubelet.logDir}/main.log`, log.replace('hello', 'again'));
    while (body !== 'hello\nagain\n') await new Promise((resolve) => setImmediate(resolve));
    const ref = kubelet.containers.get('main');
    if (ref) kubelet.containers.set('main', { ...ref, state: 'CONTAINER_EXITED' });
    kubelet.changed();
    await ended;
    expect(kubelet.listeners.size).toBe(0);
  });

  it('are released when the client disconnects', async () => {
    await writeFile(`${kubelet.logDir}/main.log`, log);
    const response = await open(`${path}?follow=true`);
    while (kubelet.listeners.size === 0) await new Promise((resolve) => setImmediate(resolve));
    response.destroy();
    while (kubelet.listeners.size > 0) await new Promise((resolve) => setImmediate(resolve));
  });

  it('of the previous instance are found by its ID', async () => {
    const previous = { id: 'c0', state: 'CONTAINER_EXITED', restartCount: 0, tty: false, stdin: false } as const;
    kubelet.containers.set('main-previous', { ...previous, logPath: `${kubelet.logDir}/old.log` });
    await writeFile(`${kubelet.logDir}/old.log`, log.replace('hello', 'old'));
    const terminated = { exitCode: 1, containerID: 'containerd://c0' };
    kubelet.pod = withStatus({ lastState: { terminated } });
    expect(await get(`${path}?previous=true`)).toBe('200 old\n');
    // During CrashLoopBackOff, the log is that of the last run.
    kubelet.pod = withStatus({ state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: { terminated } });
    expect(await get(path)).toBe('200 old\n');
  });

  it.each<[string, Partial<ContainerStatus>, string, string]>([
    [
      'a previous container that does not exist',
      {},
      '?previous=true',
      '400 previous terminated container "main" in pod "web" not found',
    ],
    [
      'a container that is being created',
      { state: { waiting: { reason: 'ContainerCreating' } } },
      '',
      '400 container "main" in pod "web" is waiting to start: ContainerCreating',
    ],
    [
      'a container without its image',
      { state: { waiting: { reason: 'ImagePullBackOff' } } },
      '',
      '400 container "main" in pod "web" is waiting to start: trying and failing to pull image',
    ],
    [
      'a container that was removed from the runtime',
      { state: { terminated: { exitCode: 0, containerID: 'containerd://gone' } } },
      '',
      '400 unable to retrieve container logs for containerd://gone',
    ],
    ['a non-numeric tailLines', {}, '?tailLines=x', '400 {"message": "Unable to decode query."}'],
    ['limitBytes=0', {}, '?limitBytes=0', '422 {"message": "Invalid request."}'],
  ])('are unavailable for %s', async (_, status, query, expected) => {
    kubelet.pod = withStatus(status);
    expect(await get(`${path}${query}`)).toBe(expected);
  });

  it('are unavailable for a missing pod, container or file', async () => {
    expect(await get('/containerLogs/default/web/other')).toBe('404 container "other" not found in pod "web"\n');
    expect(await get('/containerLogs/default/other/main')).toBe('404 pod "other" does not exist\n');
    expect((await get(path)).slice(0, 10)).toBe('400 failed');
  });
});

describe('other endpoints', () => {
  it('lists pods, runs commands, and rejects other paths', async () => {
    expect(JSON.parse((await get('/pods')).slice(4)).items[0].metadata.name).toBe('web');
    expect(await get('/run/default/web/main?cmd=echo%20hi', { method: 'POST' })).toBe('200 outerr');
    expect(kubelet.asked).toEqual([{ method: 'execSync', request: { containerId: 'c1', cmd: ['echo', 'hi'] } }]);
    expect(await get('/run/default/web/main?cmd=ls')).toBe('404 404 page not found\n');
    expect(await get('/logs/')).toBe('405 logs endpoint is disabled.\n');
    const certificate = kubelet.certificate({ commonName: 'root', organizations: ['system:masters'] });
    expect(await get('/checkpoint/default/web/main', { certificate })).toMatch(
      /^501 container checkpoints are not supported/,
    );
    expect((await get('/pods/%zz')).slice(0, 3)).toBe('400');
  });

  it('serves metrics', async () => {
    const metrics = await get('/metrics/resource');
    expect(metrics).toContain(
      'container_cpu_usage_seconds_total{container="main",namespace="default",pod="web"} 2.5 1767225600000\n',
    );
    expect(metrics).toContain('pod_memory_working_set_bytes{namespace="default",pod="web"} 1048576 1767225600000\n');
    const summary = JSON.parse((await get('/stats/summary')).slice(4));
    expect(summary.node.nodeName).toBe('node-1');
    expect(summary.pods[0]).toMatchObject({
      podRef: { name: 'web', namespace: 'default', uid: 'uid-1' },
      containers: [{ name: 'main', memory: { workingSetBytes: 1048576 } }],
      cpu: { usageCoreNanoSeconds: 2500000000 },
      memory: { availableBytes: 3145728, usageBytes: 2097152, rssBytes: 524288 },
      process_stats: { process_count: 3 },
      'ephemeral-storage': { usedBytes: 0 },
    });
    expect(summary.node.fs.capacityBytes).toBeGreaterThan(0);
    const brief = JSON.parse((await get('/stats/summary?only_cpu_and_memory=true')).slice(4));
    expect(brief.node.fs).toBeUndefined();
    expect(brief.pods[0].cpu).toMatchObject({ usageCoreNanoSeconds: 2500000000 });
    expect(await get('/metrics/cadvisor')).toMatch(/^container_memory_rss\{container="main",.*pod="web"\} 524288$/m);
    expect(await get('/metrics/probes')).toContain('# TYPE prober_probe_total counter');
    await get('/healthz');
    expect(await get('/metrics/slis')).toContain('kubernetes_healthcheck{name="ping",type="healthz"} 1\n');
    expect(await get('/metrics')).toContain('kubelet_running_pods 1\n');
  });

  it('normalizes log timestamps', () => {
    expect(logTime('2026-01-02T03:04:05Z')).toBe('2026-01-02T03:04:05.000000000Z');
    expect(logTime('2026-01-02T05:04:05.123+02:00')).toBe('2026-01-02T03:04:05.123000000Z');
  });
});
