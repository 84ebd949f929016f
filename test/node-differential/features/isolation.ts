/** Names, namespaces, users and resources. */

import { imageName } from '../images.ts';
import type { Draft, DraftContainer } from './draft.ts';

const ids = [0, 1000, 1001, 65_534, 2_147_483_647];

export async function addIdentity(draft: Draft): Promise<void> {
  await draft.sprinkle(['metadata'], 2, {
    name: ['web-0', 'a.b.c', `${'a'.repeat(62)}-b`, `${'a'.repeat(61)}.b.c`, 'n'.repeat(120), '0'],
    labels: [
      { app: 'web', 'example.com/tier': 'A_b.1', empty: '' },
      { 'io.kubernetes.pod.name': 'other', '10': 'a', '9': 'b', Z: 'c' },
    ],
    annotations: [
      { note: 'a "quoted"\n\tline \\ é \u007f \u00a0 \u200b 😀 <&>', 'Example.com/Mixed': '$(A)' },
      { note: '', 'io.kubernetes.container.hash': 'x', 'kubernetes.io/description': '{"a": 1}' },
    ],
  });
  const options = [
    { name: 'ndots', value: '2' },
    { name: 'edns0' },
    { name: 'timeout', value: '' },
    { name: 'rotate' },
  ];
  const manySearches = Array.from({ length: 30 }, (_, i) => `s${i}.example`);
  await draft.sprinkle(['spec'], 5, {
    hostname: ['named', 'h'.repeat(63)],
    subdomain: ['headless'],
    hostAliases: [
      [
        { ip: '192.0.2.1', hostnames: ['a', 'b.example'] },
        { ip: '2001:db8::1', hostnames: ['c'] },
      ],
      [{ ip: '192.0.2.2' }],
    ],
    dnsConfig: draft.times([3], () =>
      draft.some(2, {
        nameservers: [
          ['192.0.2.1'],
          ['10.96.0.10', '2001:db8::1', '192.0.2.1'],
          ['192.0.2.1', '192.0.2.2', '192.0.2.3'],
        ],
        searches: [['a.example'], ['c.example.', 'cluster.local', '_sip.example'], ['.'], manySearches],
        options: [options, options.slice(0, 1), [...options, { name: 'ndots', value: '0' }]],
      }),
    ),
    dnsPolicy: ['Default', 'None', 'ClusterFirstWithHostNet'],
    enableServiceLinks: [false],
    automountServiceAccountToken: [true],
  });
  await draft.sprinkle(['spec'], 10, {
    setHostnameAsFQDN: [true],
    hostNetwork: [true],
    shareProcessNamespace: [true, true, false],
    readinessGates: [
      [{ conditionType: 'example.com/a' }],
      [{ conditionType: 'example.com/a' }, { conditionType: 'b' }],
    ],
  });
  await draft.sprinkle(['spec'], 25, {
    hostPID: [true],
    hostIPC: [true],
    priorityClassName: ['system-node-critical', 'system-cluster-critical'],
    os: [{ name: draft.pick(['linux'], ['windows']) }],
    nodeSelector: [{ 'kubernetes.io/os': draft.pick(['linux'], ['plan9']) }],
  });
}

export async function addPodSecurity(draft: Draft): Promise<void> {
  const sysctl = (name: string, value: string) => ({ name, value });
  await draft.sprinkle(['spec', 'securityContext'], 3, { runAsUser: ids, fsGroup: ids });
  await draft.sprinkle(['spec', 'securityContext'], 7, {
    // On containerd 1.6, Kubernetes cannot start a pod with a group and no user.
    runAsGroup: draft.mayFail || draft.get('spec', 'securityContext', 'runAsUser') !== undefined ? ids : [undefined],
    supplementalGroups: [[5], [0, 1000, 1000, 7]],
    supplementalGroupsPolicy: [draft.pick(['Merge'], ['Strict'])],
    fsGroupChangePolicy: ['OnRootMismatch', 'Always'],
    runAsNonRoot: [draft.mayFail],
    seccompProfile: [
      { type: 'Unconfined' },
      draft.pick<object>([{ type: 'RuntimeDefault' }], [{ type: 'Localhost', localhostProfile: 'a.json' }]),
    ],
    sysctls: [
      [sysctl('kernel.shm_rmid_forced', '1'), sysctl('net/ipv4/ip_local_port_range', '2000 3000')],
      [
        sysctl('net.ipv4.tcp_keepalive_time', '60'),
        draft.pick([sysctl('net.ipv4.ip_unprivileged_port_start', '80')], [sysctl('net.core.somaxconn', '9')]),
      ],
    ],
  });
}

export async function addContainerSecurity(draft: Draft, { path }: DraftContainer): Promise<void> {
  const images = [imageName('numeric'), imageName('named'), imageName('group')];
  await draft.sprinkle(path, 3, { image: [draft.pick(images, [imageName('missing'), 'localhost:1/UPPER', 'a b'])] });
  await draft.sprinkle(path, 8, { imagePullPolicy: [draft.pick(['Never'], ['Always'])] });
  await draft.sprinkle([...path, 'securityContext'], 7, {
    runAsUser: ids,
    runAsGroup: ids,
    runAsNonRoot: [draft.mayFail, false],
    readOnlyRootFilesystem: [true],
    allowPrivilegeEscalation: [false, false, true],
    capabilities: [
      { drop: ['ALL'] },
      { drop: ['all'], add: ['net_bind_service', 'CAP_CHOWN'] },
      { add: ['NET_ADMIN'], drop: ['KILL', 'NONE'] },
    ],
  });
  await draft.sprinkle([...path, 'securityContext'], 20, {
    privileged: [true],
    procMount: ['Default'],
    seccompProfile: [{ type: 'RuntimeDefault' }, { type: 'Unconfined' }],
    appArmorProfile: [{ type: draft.pick(['Unconfined'], ['RuntimeDefault']) }],
    seLinuxOptions: [{}, { type: 'spc_t' }],
  });
}

const memory = ['64Mi', '0.2Gi', '1.2Gi', '1e8', '123456789', '100M', '99999999500m', '0'];
const cpuRequests = ['0', '1m', '2m', '3m', '100u', '0.01', '25m', '15e-3'];

export async function addResources(draft: Draft): Promise<void> {
  const { chance } = draft;
  const isGuaranteed = chance.oneIn(8);
  for (const { path } of draft.containers) {
    const exact = { cpu: chance.pick(['100m', '0.1005']), memory: chance.pick(memory) };
    const requests = {
      cpu: draft.pick(cpuRequests, ['1k']),
      memory: draft.pick(['0', '1', '32Mi', '0.05Gi', '400m'], ['1Pi']),
    };
    const limits = draft.some(2, {
      cpu: ['0', '250m', '1', '1.5', '0.3333', '100'],
      memory,
      'ephemeral-storage': ['1.2Gi'],
    });
    if (isGuaranteed) await draft.set([...path, 'resources'], { limits: exact });
    else if (chance.oneIn(2)) {
      const kept = Object.entries(requests).filter(([name]) => (name === 'cpu' && 'cpu' in limits) || chance.oneIn(2));
      await draft.set([...path, 'resources'], { requests: Object.fromEntries(kept), limits });
    }
    await draft.sprinkle(path, 10, {
      resizePolicy: [[{ resourceName: chance.pick(['cpu', 'memory']), restartPolicy: 'RestartContainer' }]],
    });
  }
  await draft.sprinkle(['spec'], 8, {
    resources: [
      { limits: { memory: '1.3Gi' }, requests: { memory: '200Mi' } },
      { limits: { cpu: '1500m', memory: '0.3Gi' }, requests: { cpu: '60m' } },
      { requests: { cpu: '70m', memory: '500Mi' } },
      { limits: { cpu: '150m', memory: '300Mi' } },
    ],
  });
}
