/** For tests: the kubelet's server over a fake runtime, with the certificates of a cluster that it trusts. */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { ControlPlane } from '../../src/daemons/server/control-plane.ts';
import type { Pod } from '../../src/kube/api/core/v1.gen.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import {
  createCertificate,
  generateKey,
  type KeyPair,
  loadCa,
  privateKeyPem,
  type Subject,
} from '../../src/lib/x509/x509.ts';
import type { ContainerRef, ServerBackend, StreamsServer } from '../../src/node/kubelet/backend/types.ts';
import type { RuntimePod } from '../../src/node/kubelet/container/state.ts';
import { KubeletMetrics } from '../../src/node/kubelet/metrics/kubelet-metrics.ts';
import { type FakeRuntime, type FakeSession, fakeRuntime } from '../../src/node/kubelet/server/fake-runtime.testing.ts';
import type { ServerLimits } from '../../src/node/kubelet/server/limits.ts';
import { createStreamsServer, type StreamsServerOptions } from '../../src/node/kubelet/server/server.ts';
import { testControlPlane } from './memory-control-plane.ts';
import { storedPod } from './pods.ts';

export interface TestKubelet extends AsyncDisposable {
  readonly port: number;
  readonly server: StreamsServer;
  readonly runtime: FakeRuntime;
  readonly logDir: string;
  /** The API server's client certificate. */
  readonly client: KeyPair;
  /** `client` and `ca`, parsed once for all connections. */
  readonly clientContext: SecureContext;
  readonly ca: string;
  /** Issues a client certificate from the cluster's CA. */
  certificate(subject: Subject): KeyPair;
  readonly plane: ControlPlane;
  readonly serving: KeyPair;
  /** An API client with all permissions. */
  readonly api: Client;
  /** The calls made to the runtime. */
  readonly asked: { readonly method: string; readonly request: unknown }[];
  /** Containers by name; the log of each is `<logDir>/<name>.log`. */
  readonly containers: Map<string, ContainerRef>;
  pod: Pod;
  /** Notifies listeners that the pod's containers have changed. */
  changed(): void;
  readonly listeners: ReadonlySet<() => void>;
}

function testPod(): Pod {
  const running = { running: { startedAt: '2026-01-01T00:00:00Z' } };
  const main = { name: 'main', image: 'busybox' };
  const status = { ...main, imageID: '', containerID: 'containerd://c1', ready: true, restartCount: 0, lastState: {} };
  return storedPod(
    'web',
    { nodeName: 'node-1', containers: [{ ...main, resources: {} }] },
    { namespace: 'default', uid: 'uid-1' },
    { phase: 'Running', containerStatuses: [{ ...status, state: running }] },
  );
}

export async function testKubelet(
  serve: (session: FakeSession) => void = () => {},
  limits: Partial<ServerLimits> = {},
  {
    runtimePods = [],
    ...options
  }: Partial<StreamsServerOptions> & { readonly runtimePods?: readonly RuntimePod[] } = {},
): Promise<TestKubelet> {
  const runtime = await fakeRuntime(serve, (request) => (request.url === '/missing' ? 'no such stream' : undefined));
  const plane = await testControlPlane({ authorizationMode: 'RBAC' });
  const api = plane.client('kubelet');
  const logDir = await mkdtemp(join(tmpdir(), 'skiff-kubelet-server-'));
  const authority = newAuthority();
  const listeners = new Set<() => void>();
  const asked: TestKubelet['asked'] = [];
  const containers = new Map<string, ContainerRef>([
    [
      'main',
      {
        id: 'c1',
        state: 'CONTAINER_RUNNING',
        logPath: join(logDir, 'main.log'),
        restartCount: 0,
        tty: false,
        stdin: true,
      },
    ],
  ]);
  const url = (method: string) => async (request: unknown) => {
    asked.push({ method, request });
    return `${runtime.url}/${method}/token`;
  };
  const kubelet = { pod: testPod() };
  const backend: ServerBackend = {
    nodeName: 'node-1',
    logDir,
    podsDir: logDir,
    writableFiles: () => [],
    cri: {
      exec: url('exec'),
      attach: url('attach'),
      portForward: (sandbox, port) => url('portforward')({ sandbox, port }),
      execSync: async (containerId, cmd) => {
        asked.push({ method: 'execSync', request: { containerId, cmd } });
        return { stdout: Buffer.from('out'), stderr: Buffer.from('err'), exitCode: 0 };
      },
      listContainerStats: async () => [],
      imageFsInfo: async () => [],
    },
    usage: async () => ({
      time: 1767225600000,
      cgroup: { path: '/kubepods/pod-1', unified: true, read: () => '' },
      cpuNanoseconds: 2_500_000_000,
      memory: {
        usageBytes: 2_097_152,
        workingSetBytes: 1_048_576,
        rssBytes: 524_288,
        pageFaults: 10,
        majorPageFaults: 1,
        limitBytes: 4_194_304,
      },
      swap: undefined,
      processes: 3,
      pressure: {},
    }),
    metrics: new KubeletMetrics(realClock),
    volumeUsage: async () => undefined,
    processOf: async () => process.pid,
    pods: () => [kubelet.pod],
    runtimePods: () => runtimePods,
    pod: (namespace, name) => (namespace === 'default' && name === 'web' ? kubelet.pod : undefined),
    container: (_pod, name, previous) => containers.get(previous ? `${name}-previous` : name),
    sandbox: () => 'sandbox-1',
    onPodChange(_uid, changed) {
      listeners.add(changed);
      return () => void listeners.delete(changed);
    },
  };
  const serving = authority.issue({ commonName: 'system:node:node-1', organizations: ['system:nodes'] }, 'server auth');
  const start = createStreamsServer({
    client: api,
    tls: { ...serving, clientCa: authority.cert },
    address: '127.0.0.1',
    port: 0,
    limits,
    clock: realClock,
    log: silent,
    ...options,
  });
  const server = await start(backend);
  const issue = (subject: Subject) => authority.issue(subject, 'client auth');
  const client = issue({ commonName: 'kube-apiserver-kubelet-client', organizations: [] });
  return {
    port: server.port,
    server,
    runtime,
    logDir,
    ca: authority.cert,
    client,
    clientContext: createSecureContext({ ...client, ca: authority.cert }),
    certificate: issue,
    plane,
    serving,
    api,
    asked,
    containers,
    get pod() {
      return kubelet.pod;
    },
    set pod(pod: Pod) {
      kubelet.pod = pod;
    },
    changed: () => {
      for (const listener of listeners) listener();
    },
    listeners,
    async [Symbol.asyncDispose]() {
      await server.stop();
      await runtime.close();
      await plane.close();
      await rm(logDir, { recursive: true, force: true });
    },
  };
}

function newAuthority() {
  const { publicKey, privateKey } = generateKey();
  const window = { notBefore: Date.now() - 3_600_000, notAfter: Date.now() + 3_600_000 };
  const cert = createCertificate({
    subject: { commonName: 'test-ca', organizations: [] },
    publicKey,
    signingKey: privateKey,
    ...window,
    isCa: true,
    usages: ['digital signature', 'cert sign'],
  });
  const authority = loadCa({ cert, key: privateKeyPem(privateKey) });
  return {
    cert,
    issue(subject: Subject, usage: 'server auth' | 'client auth'): KeyPair {
      const own = generateKey();
      const signed = createCertificate({
        subject,
        publicKey: own.publicKey,
        signingKey: authority.key,
        issuer: authority,
        ...window,
        usages: ['digital signature'],
        extendedUsages: [usage],
        ...(usage === 'server auth' && { names: { ips: ['127.0.0.1'] } }),
      });
      return { cert: signed, key: privateKeyPem(own.privateKey) };
    },
  };
}
