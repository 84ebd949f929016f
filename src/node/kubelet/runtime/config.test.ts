import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PodSpec } from '../../../kube/api/core/v1.gen.ts';
import type { Image } from '../../container-runtime/cri/types.ts';
import { container, pod } from '../container/fixtures.testing.ts';
import { eventIds } from './cache.ts';
import { type ContainerInput, containerConfig } from './container-config.ts';
import { dnsConfig } from './dns.ts';
import { podHostname, writeHostsFile } from './hosts-file.ts';
import type { PodIsolation } from './isolation.ts';
import { readLogTail } from './log-tail.ts';
import { namespaceOptions, sandboxConfig } from './sandbox-config.ts';

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'skiff-config-'));
  writeFileSync(join(dir, 'resolv.conf'), 'search lan.example.\nnameserver 1.1.1.1\noptions timeout:2 edns0\n');
});
afterAll(() => rmSync(dir, { recursive: true }));

const isolation: PodIsolation = {
  idMapping: undefined,
  recursiveReadOnly: false,
  seLinux: false,
  seccompDir: '/seccomp',
  seccompDefault: false,
  maskedHostPaths: ['/sys/devices/system/cpu/cpu0/thermal_throttle'],
};
const idMapping = { containerId: 0, hostId: 2 ** 30, length: 65_536 };

const settings = () => ({
  clusterDns: ['10.96.0.10'],
  clusterDomain: 'cluster.local',
  resolvConf: join(dir, 'resolv.conf'),
  logDir: '/logs',
});

describe('name resolution', () => {
  const cluster = ['ns.svc.cluster.local', 'svc.cluster.local', 'cluster.local', 'lan.example'];
  const host = { servers: ['1.1.1.1'], searches: ['lan.example'], options: ['timeout:2', 'edns0'] };
  const first = { servers: ['10.96.0.10'], searches: cluster, options: ['ndots:5'] };
  it.each<[string, Partial<PodSpec>, object]>([
    ['ClusterFirst', {}, first],
    ['Default', { dnsPolicy: 'Default' }, host],
    ['ClusterFirst on the network of the host', { hostNetwork: true }, host],
    ['ClusterFirstWithHostNet', { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' }, first],
    [
      'None',
      {
        dnsPolicy: 'None',
        dnsConfig: { nameservers: ['9.9.9.9'], searches: ['x'], options: [{ name: 'ndots', value: '2' }] },
      },
      { servers: ['9.9.9.9'], searches: ['x'], options: ['ndots:2'] },
    ],
    [
      'options of its own',
      { dnsConfig: { options: [{ name: 'ndots', value: '1' }, { name: 'single-request' }] } },
      { ...first, options: ['ndots:1', 'single-request'] },
    ],
  ])('%s', async (_, spec, expected) => expect(await dnsConfig(pod(spec), settings())).toEqual(expected));
});

describe('the hosts file', () => {
  it('has the pod, its domain and its aliases', async () => {
    const p = pod({ hostname: 'h', subdomain: 'sub', hostAliases: [{ ip: '1.2.3.4', hostnames: ['x', 'y'] }] });
    const file = join(dir, 'hosts');
    writeFileSync(file, '', { mode: 0o600 });
    await writeHostsFile(file, p, ['10.0.0.5'], 'cluster.local');
    expect(statSync(file).mode & 0o777).toBe(0o644);
    expect(readFileSync(file, 'utf8')).toBe(
      '# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n' +
        'fe00::0\tip6-localnet\nfe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n' +
        '10.0.0.5\th.sub.ns.svc.cluster.local\th\n\n# Entries added by HostAliases.\n1.2.3.4\tx\ty\n',
    );
  });

  it('truncates a name that is too long for a hostname', () => {
    const name = `${'x'.repeat(62)}-${'y'.repeat(10)}`;
    expect(podHostname(pod({}, { name }), 'cluster.local').hostname).toBe('x'.repeat(62));
  });
});

describe('sandboxes', () => {
  it('have labels, ports and a log directory', async () => {
    const ports = [
      { containerPort: 80, hostPort: 8080, protocol: 'TCP' as const },
      { containerPort: 81, protocol: 'TCP' as const },
    ];
    const p = pod({ containers: [container('a', { ports })] }, { labels: { app: 'x' } });
    const config = await sandboxConfig(p, 2, '/skiff/x', settings(), isolation);
    expect(config).toMatchObject({
      metadata: { name: 'p', namespace: 'ns', uid: 'u1', attempt: 2 },
      hostname: 'p',
      logDirectory: '/logs/ns_p_u1',
      portMappings: [{ containerPort: 80, hostPort: 8080, protocol: 'TCP' }],
      labels: { app: 'x', 'io.kubernetes.pod.uid': 'u1' },
      linux: { cgroupParent: '/skiff/x', securityContext: { seccomp: { profileType: 'RuntimeDefault' } } },
    });
  });

  it("do not take the agent's own annotations from the pod", async () => {
    const annotations = { own: 'kept', 'skiff.dev/host-ids': '0 65536', 'skiff.dev/runtime-handler': 'runc' };
    const config = await sandboxConfig(pod({}, { annotations }), 0, '/', settings(), isolation);
    expect(config.annotations).toEqual({ own: 'kept' });
  });

  it("have sidecars' host ports, the pod's size and its isolation", async () => {
    const sidecar = container('s', {
      restartPolicy: 'Always',
      ports: [{ containerPort: 1, hostPort: 2, protocol: 'TCP' }],
    });
    const p = pod({
      initContainers: [sidecar],
      resources: { limits: { cpu: '1', memory: '1Mi' } },
      overhead: { memory: '1Ki' },
      securityContext: { runAsGroup: 5, supplementalGroupsPolicy: 'Strict', seLinuxOptions: { level: 's0' } },
    });
    const { linux, portMappings } = await sandboxConfig(p, 0, '/', settings(), { idMapping });
    expect(portMappings).toMatchObject([{ hostPort: 2 }]);
    expect(linux.securityContext.runAsGroup).toBeUndefined();
    expect(linux).toMatchObject({
      resources: { cpuQuota: 100_000, memoryLimitInBytes: 2 ** 20 },
      overhead: { memoryLimitInBytes: 1024 },
      securityContext: {
        supplementalGroupsPolicy: 'Strict',
        selinuxOptions: { level: 's0' },
        namespaceOptions: { usernsOptions: { mode: 'POD', uids: [idMapping], gids: [idMapping] } },
      },
    });
  });

  it.each<[Partial<PodSpec>, string | undefined, object]>([
    [{}, undefined, { network: 'POD', pid: 'CONTAINER', ipc: 'POD' }],
    [{ hostNetwork: true, hostPID: true, hostIPC: true }, undefined, { network: 'NODE', pid: 'NODE', ipc: 'NODE' }],
    [{ shareProcessNamespace: true }, undefined, { network: 'POD', pid: 'POD', ipc: 'POD' }],
    [{ shareProcessNamespace: true }, 'c1', { network: 'POD', pid: 'POD', ipc: 'POD' }],
    [{}, 'c1', { network: 'POD', pid: 'TARGET', ipc: 'POD', targetId: 'c1' }],
  ])('share %j', (spec, target, expected) => expect(namespaceOptions(pod(spec), undefined, target)).toEqual(expected));
});

describe('containers', () => {
  const image = (more: Partial<Image> = {}): Image => ({
    id: 'sha256:1',
    repoTags: [],
    repoDigests: [],
    size: '1',
    uid: null,
    username: '',
    pinned: false,
    ...more,
  });
  const config = (
    spec: Partial<PodSpec>,
    more: Parameters<typeof container>[1] = {},
    of = image(),
    input: Partial<ContainerInput> = {},
  ) => {
    const c = container('a', more);
    return containerConfig({
      pod: pod({ ...spec, containers: [c] }),
      container: c,
      restartCount: 3,
      image: of,
      env: new Map([['NAME', 'world']]),
      mounts: [],
      devices: [],
      volumeGroups: [7],
      isolation,
      memory: { capacity: 1024 ** 3, swap: undefined, hugePages: [] },
      terminationMessageFile: '/x/y',
      targetId: undefined,
      ...input,
    });
  };

  it('have the command, metadata and mounts of their spec', () => {
    const c = config({ terminationGracePeriodSeconds: 9 }, { command: ['echo', '$(NAME)', '$$(NAME)'] });
    expect(c).toMatchObject({
      metadata: { name: 'a', attempt: 3 },
      command: ['echo', 'world', '$(NAME)'],
      logPath: 'a/3.log',
      labels: { 'io.kubernetes.container.name': 'a', 'io.kubernetes.pod.name': 'p' },
      annotations: {
        'io.kubernetes.container.restartCount': '3',
        'io.kubernetes.pod.terminationGracePeriod': '9',
      },
      mounts: [{ hostPath: '/x/y', containerPath: '/dev/termination-log' }],
    });
  });

  it('take their user from the container, then the pod, then the image', () => {
    const user = (...args: Parameters<typeof config>) => {
      const { runAsUser, runAsUsername } = config(...args).linux.securityContext;
      return runAsUser?.value ?? runAsUsername;
    };
    expect(user({})).toBe(0);
    expect(user({}, {}, image({ uid: { value: '5' } }))).toBe(5);
    expect(user({}, {}, image({ username: 'app' }))).toBe('app');
    expect(user({ securityContext: { runAsUser: 6 } }, {}, image({ uid: { value: '5' } }))).toBe(6);
    expect(user({ securityContext: { runAsUser: 6 } }, { securityContext: { runAsUser: 7 } })).toBe(7);
  });

  it("take an annotated user in place of the image's, but not against their security context", () => {
    const annotated = (securityContext: PodSpec['securityContext']) => {
      const base = pod({ securityContext });
      const metadata = { ...base.metadata, annotations: { 'image-user.skiff.dev/a': 'root:staff' } };
      return config({}, {}, image({ uid: { value: '5' } }), { pod: { ...base, metadata } }).linux.securityContext;
    };
    expect([annotated({}).runAsUsername, annotated({}).runAsUser]).toEqual(['root:staff', undefined]);
    expect([annotated({ runAsUser: 6 }).runAsUsername, annotated({ runAsUser: 6 }).runAsUser]).toEqual([
      undefined,
      { value: 6 },
    ]);
    expect(() => annotated({ runAsNonRoot: true })).toThrow('cannot verify user is non-root');
  });

  it('are rejected if runAsNonRoot is set and they would run as root', () => {
    const spec = { securityContext: { runAsNonRoot: true } };
    const where = '(pod: "p_ns(u1)", container: a)';
    expect(() => config(spec)).toThrow(`container has runAsNonRoot and image will run as root ${where}`);
    expect(() => config(spec, { securityContext: { runAsUser: 0 } })).toThrow(
      `container's runAsUser breaks non-root policy ${where}`,
    );
    expect(() => config(spec, {}, image({ username: 'app' }))).toThrow(
      `container has runAsNonRoot and image has non-numeric user (app), cannot verify user is non-root ${where}`,
    );
    for (const value of ['4294967296', '2147483648', '-1'])
      expect(() => config(spec, {}, image({ uid: { value } }))).toThrow(`image has an invalid user id (${value})`);
    expect(() => config(spec, {}, image({ uid: { value: '2147483647' } }))).not.toThrow();
    expect(config(spec, {}, image({ uid: { value: '5' } })).linux.securityContext.runAsUser).toEqual({ value: 5 });
  });

  it('get idmapped, recursive and relabelled mounts where the node has them', () => {
    const mount = { hostPath: '/h', containerPath: '/c', readonly: true, propagation: 'PROPAGATION_PRIVATE' } as const;
    const mounts = [{ ...mount, recursiveReadOnly: 'IfPossible', relabel: true }, mount];
    expect(config({}, {}, image(), { mounts }).mounts.slice(0, 2)).toEqual([mount, mount]);
    const full = { ...isolation, idMapping, recursiveReadOnly: true, seLinux: true };
    const mapped = { ...mount, uidMappings: [idMapping], gidMappings: [idMapping] };
    expect(config({}, {}, image(), { mounts, isolation: full }).mounts).toEqual([
      { ...mapped, recursiveReadOnly: true, selinuxRelabel: true },
      mapped,
      expect.objectContaining({ hostPath: '/x/y', selinuxRelabel: true, uidMappings: [idMapping] }),
    ]);
  });

  it("prefer their own profiles to the pod's, and the pod's to the node's default", () => {
    const context = (...args: Parameters<typeof config>) => config(...args).linux.securityContext;
    const strict = { isolation: { ...isolation, seccompDefault: true } };
    const securityContext = {
      seccompProfile: { type: 'Unconfined' },
      appArmorProfile: { type: 'Localhost', localhostProfile: 'mine' },
      seLinuxOptions: { type: 'pod_t' },
    } as const;
    expect([context({}).seccomp, context({}, {}, image(), strict).seccomp]).toEqual([
      { profileType: 'Unconfined' },
      { profileType: 'RuntimeDefault' },
    ]);
    const own = { securityContext: { seLinuxOptions: { type: 'own_t' } } };
    expect(context({ securityContext }, own, image(), strict)).toMatchObject({
      seccomp: { profileType: 'Unconfined' },
      apparmor: { profileType: 'Localhost', localhostRef: 'mine' },
      selinuxOptions: { type: 'own_t' },
    });
  });

  it('are rejected with an empty Localhost seccomp profile', () => {
    const named = (localhostProfile: string) =>
      config({ securityContext: { seccompProfile: { type: 'Localhost', localhostProfile } } }).linux.securityContext;
    expect(named('a.json').seccomp).toEqual({ profileType: 'Localhost', localhostRef: '/seccomp/a.json' });
    expect(() => named('')).toThrow('localhostProfile must be set');
  });

  it('have a relative terminationMessagePath below the root', () => {
    const { mounts } = config({}, { terminationMessagePath: 'end' }, image(), { terminationMessageFile: '/file' });
    expect(mounts).toMatchObject([{ hostPath: '/file', containerPath: '/end' }]);
  });

  it('have masked paths unless they are privileged', () => {
    const shut = config({}, {}).linux.securityContext;
    expect(shut.maskedPaths).toEqual(expect.arrayContaining(['/proc/kcore', ...isolation.maskedHostPaths]));
    expect(shut.supplementalGroups).toEqual([7]);
    const open = config({}, { securityContext: { privileged: true, seccompProfile: { type: 'RuntimeDefault' } } });
    expect(open.linux.securityContext).toMatchObject({
      privileged: true,
      maskedPaths: [],
      readonlyPaths: [],
      seccomp: { profileType: 'Unconfined' },
    });
  });
});

it('reads the ids from the events of containerd', () => {
  const field = (tag: number, text: string) => [tag, text.length, ...Buffer.from(text)];
  const id = 'a'.repeat(64);
  expect(eventIds(Uint8Array.from([...field(0x0a, id), ...field(0x12, 'exec'), 0x18, 1]))).toEqual({
    containerId: id,
    id: 'exec',
  });
  expect(eventIds(Uint8Array.from([0x0a]))).toEqual({ containerId: '', id: '' });
});

it('reads the tail of a CRI log, joining partial lines', async () => {
  const file = join(dir, '0.log');
  const at = '2026-01-01T00:00:00.000000000Z';
  writeFileSync(file, `${at} stdout F one\n${at} stderr P tw\n${at} stderr F o\n${at} stdout F three\n`);
  expect(await readLogTail(file, 80, 2048)).toBe('one\ntwo\nthree\n');
  expect(await readLogTail(file, 1, 2048)).toBe('three\n');
  expect(await readLogTail(file, 80, 4)).toBe('ree\n');
  expect(await readLogTail(join(dir, 'none'), 80, 4)).toBe('');
});
