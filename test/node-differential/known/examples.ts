import type { Pod } from '../../../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../../../src/kube/api/machinery/resource.ts';
import type { Machine } from '../machine.ts';
import type { Context } from './rules.ts';

/** A constructed step of a pod with the container "a". */
export interface Example extends Partial<Pick<Context, 'steps' | 'looping' | 'warnings'>> {
  /** "FACT = PEER => SKIFF", with nothing for an absent value; "FACT = BOTH"; and "-", "+" or " " before an event or request. */
  readonly facts?: readonly string[];
  readonly a?: Draft<Pod['spec']['containers'][number]>;
  readonly spec?: Draft<Pod['spec']>;
  readonly metadata?: Draft<Pod['metadata']>;
  readonly status?: Draft<Pod['status']>;
  /** Where Skiff's differs from the peer's. */
  readonly machine?: Partial<Machine>;
}

const A = 'status.containerStatuses[a]';
const CONFIG = 'CreateContainer a#0.config';
const IN = 'inside a#0';
const FAILED = 'event Warning Failed a: Error:';
const UNHEALTHY = 'event Warning Unhealthy a: Readiness probe failed:';
const PROBED = { ports: [{ name: 'web', containerPort: 80 }], readinessProbe: { httpGet: { port: 'web' } } };
const UNAVAILABLE = `${UNHEALTHY} HTTP probe failed with statuscode: 503`;
const SPAM = ' event Warning Unhealthy a: Startup probe failed: x';
const NOT_KILLED = '-event Normal Killing a: x';
const normalEvents = (length: number) => Array.from({ length }, (_, i) => ` event Normal X a: ${i}`);
const failsWith = (status: number) => ({ readinessProbe: { httpGet: { port: 80, path: `/${status}` } } });
const NO_SANDBOX = 'event Warning FailedCreatePodSandBox pod: Failed to create pod sandbox:';
const REJECTED = 'Pod was rejected:';
const NO_KEY = "couldn't find key k in Secret ns/s";
const NO_SECRET = 'secret "s" not found';
const sidecar = { name: 's', restartPolicy: 'Always' } as const;
const memory = { limits: { memory: '1Mi' } };
const deletesSecret = [{ do: 'change', kind: 'Secret', name: 's' }] as const;
const kills = [{ do: 'kill the sandbox' }] as const;
const limitOf = (containerName: string) => ({ resourceFieldRef: { containerName, resource: 'limits.memory' } });
const startsDespite = (error: string) => [
  `${A}.state.waiting.message = ${error} =>`,
  `${A}.state.running.startedAt = => TIME`,
];
const waitsFor = (error: string) => [`${A}.state.waiting.message = => ${error}`, `${A}.ready = true =>`];
const awaitsVolume = ' event Warning FailedMount pod: no volume';
const limitedSidecar = { ...sidecar, resources: memory };
const deleted = { deletionTimestamp: 'TIME' };
const resizes = [{ do: 'patch', subresource: 'resize', patch: {} }] as const;
const KILLING = ' event Normal Killing a: x';
const STOPPING = '+event Normal StoppingSandbox pod: Stopping pod sandbox:';
const EXEC_ERROR = '+event Warning Unhealthy a: Readiness probe errored: failed to exec in container:';
const unconfined = {
  image: 'localhost:1/probe:root',
  securityContext: { appArmorProfile: { type: 'Unconfined' } },
} as const;
const fullLog = (end: string) => `${'line\n'.repeat(79)}${end}`;
const anotherContainer = 'status.containerStatuses[b].ready = true =>';

/**
 * Words of a rule's reason, a step that it explains, and near misses. A near miss is a fact to add or replace, or
 * other parts of the example. The test adds a near miss with a wrong value for each fact.
 */
export const examples: readonly (readonly [string, string | Example, ...(string | Example)[]])[] = [
  [
    'own records',
    `${CONFIG}.annotations.io.kubernetes.container.hash = 1 => 2`,
    `${CONFIG}.annotations.skiff.dev/host-ids = => 1`,
    `${CONFIG}.annotations.skiff.dev/recursive-read-only = => ["/v"]`,
  ],
  ['leaves out values', `${CONFIG}.usernsOptions.mode = NODE =>`, `${CONFIG}.portMappings = [{"hostPort":1}] =>`],
  [
    'memory.oom.group',
    'RunPodSandbox sandbox#0.resources.unified.memory.oom.group = 1 =>',
    `${CONFIG}.resources.unified.memory.oom.group = 1 =>`,
  ],
  ['fractional', `${A}.resources.requests.memory = 1 => 400m`, `${A}.resources.limits.memory = 1Ki => 1024`],
  [
    'neither masks',
    { facts: [`${CONFIG}.maskedPaths = ["/a"] =>`], a: { securityContext: { privileged: true } } },
    { a: {} },
    `${A}.ready = => true`,
  ],

  [
    'unlimited init',
    { facts: ['cgroup.memory.max = 4096 => max'], spec: { initContainers: [limitedSidecar, {}] } },
    { spec: { initContainers: [sidecar, {}] } },
    { spec: {} },
  ],
  [
    'gives 0',
    {
      facts: [`${IN} variable V = 0$ => 968884224$`],
      a: { env: [{ valueFrom: limitOf('s') }] },
      spec: { initContainers: [sidecar] },
    },
    { spec: { initContainers: [limitedSidecar] } },
    { a: {} },
  ],
  [
    'to a file',
    {
      facts: [`${IN} content /f = 968884224 => 1048576`],
      spec: { resources: memory, volumes: [{ downwardAPI: { items: [limitOf('a')] } }] },
    },
    `${IN} content /f = 968884224 => 1`,
    { a: { resources: memory } },
  ],
  [
    'ContainersNotReady',
    {
      facts: ['status.phase = Failed', 'status.conditions[Ready].reason = ContainersNotReady => PodFailed'],
      metadata: deleted,
    },
    { metadata: {} },
    'StartContainer a#0.called = true',
    'status.phase = Pending',
  ],
  [
    'previous instance',
    { facts: ['logs.a&previous=true = previous terminated container => leavin'], a: { args: ['exit=1'] } },
    { a: {} },
    'logs.a&previous=true = previous terminated container =>',
    `${A}.message = Error on reading termination message from logs => exiting\n`,
    `${A}.lastState.terminated.exitCode = => 1`,
  ],
  [
    "hides a volume's",
    { facts: [`${IN} file /v/d/a = => lrwx -> '../..data/d/a'`], a: { volumeMounts: [{ mountPath: '/v/d' }] } },
    { a: {} },
    `${IN} file /v/d/a = => lrwx -> '../..data/d/b'`,
    `${IN} file /v/d/a = -rw =>`,
  ],
  [
    'read a directory',
    {
      facts: [`${A}.message = x: Error on reading termination log ROOT/pods/UID/volumes => x`],
      a: { terminationMessagePath: '/v', volumeMounts: [{ mountPath: '/v' }] },
    },
    { a: { terminationMessagePath: '/v' } },
  ],
  [
    'finds no address',
    {
      facts: [`+${IN} served GET / HTTP/1.1`],
      a: { lifecycle: { preStop: { httpGet: {} } } },
      spec: { hostNetwork: true },
      metadata: deleted,
    },
    `+${IN} served GET /other HTTP/1.1`,
    { spec: {} },
  ],
  [
    'names no probe',
    {
      facts: ['+event Normal Killing a: Container a failed liveness probe', 'StopContainer a#0 = 30 => 7'],
      a: { livenessProbe: { terminationGracePeriodSeconds: 7 } },
      spec: { restartPolicy: 'Never' },
    },
    { spec: { restartPolicy: 'Always' } },
    'StopContainer a#0 = 30 => 8',
  ],
  [
    'in backoff as lost',
    {
      facts: [
        `${A}.state.terminated.reason = ContainerStatusUnknown => Error`,
        `${A}.lastState.terminated.reason = Error`,
        `${A}.lastState.terminated.containerID = ID`,
      ],
      status: { reason: 'DeadlineExceeded' },
    },
    { status: {} },
  ],
  [
    'host ports of',
    {
      facts: ['RunPodSandbox sandbox#0.portMappings = => [{"hostPort":1,"hostIp":""}]'],
      spec: { initContainers: [{ ...sidecar, ports: [{ hostPort: 1 }] }] },
    },
    { spec: {} },
  ],
  [
    'empty spec.resources',
    {
      facts: ['cgroup.memory.max = max => 1048576'],
      a: { resources: memory },
      spec: { resources: {} },
      status: { qosClass: 'BestEffort' },
    },
    { spec: {} },
  ],
  [
    'waiting in an ended',
    {
      facts: [
        'status.phase = Failed',
        `${A}.state.waiting.reason = X =>`,
        `${A}.state.terminated.reason = => ContainerStatusUnknown`,
      ],
      status: { reason: 'DeadlineExceeded' },
    },
    `${A}.state.terminated.exitCode = => 0`,
  ],

  [
    'worded differently',
    `${A}.state.waiting.message = to prepare subPath => to create subPath directory`,
    'status.message = a => a; b',
  ],
  [
    'no dot segments',
    { facts: [`-${IN} served GET /../b?c d HTTP/1.1|Referer: x`, `+${IN} served GET /b?c%20d HTTP/1.1`] },
    `+${IN} served GET /b HTTP/1.1`,
  ],
  [
    'Mount points inside',
    {
      facts: [
        `${CONFIG}.mounts[/v].hostPath = /v => ROOT/pods/UID/0.view/tree`,
        `${IN} mount /v/a = => ext4 ro,relatime`,
      ],
    },
    `${IN} mount /v/a = => ext4 rw,relatime`,
    `${IN} mount /w = => ext4 ro,relatime`,
    `${IN} content /v/a = 1 =>`,
    '+event Warning MountPointMissing a: The read-only volume at /w has no mount point for /w/a. The directories',
  ],
  [
    'IfPossible',
    {
      facts: [`${A}.volumeMounts = [{"recursiveReadOnly":"Disabled"}] => [{"recursiveReadOnly":"Enabled"}]`],
      a: { volumeMounts: [{ recursiveReadOnly: 'IfPossible' }] },
    },
    { a: { volumeMounts: [{}] } },
  ],
  ['config.seen', `${IN} content /f = a=1\nkubernetes.io/config.seen=TIME => a=1`, `${IN} content /f = a\n\n => a`],
  [
    'wording of',
    { facts: ['-event Normal Created a: Created container: a', '+event Normal Created a: Container created'] },
    '+event Normal Created b: Container created',
    '+event Normal ResizeStarted pod: Pod resize started: {}',
  ],
  [
    'why a sandbox',
    {
      facts: [
        '+event Warning SandboxLost pod: Pod sandbox lost: the container runtime reports it as not ready',
        'status.phase = Failed',
        `${STOPPING} the pod's phase is Failed`,
      ],
      steps: kills,
    },
    'status.phase = Running',
    `${STOPPING} the pod's phase is Succeeded`,
    `${STOPPING} the pod is being deleted`,
    `${STOPPING} DeadlineExceeded: x`,
    { steps: [] },
  ],
  [
    'how it failed',
    {
      facts: [
        '-event Warning FailedPreStopHook a: failed',
        '+event Warning FailedPreStopHook a: failed: its command exited with 1',
      ],
    },
    `${A}.state.terminated.message = => Exec lifecycle hook`,
  ],
  ['pull secret', '-event Warning FailedToRetrieveImagePullSecret pod: x', ' event Normal Pulling a: x'],
  [
    'without effect',
    {
      facts: ['+event Warning WindowsOptionsNotApplied pod: windowsOptions have no effect'],
      a: { securityContext: { windowsOptions: {} } },
    },
    { a: {} },
  ],
  ['no start time', { facts: [`${A}.reason = StartError`, `${A}.startedAt = TIME =>`] }, `${A}.reason = Error`],
  [
    'empty directories',
    { facts: [`${IN} file /v/d = => drwx`], a: { volumeMounts: [{ mountPath: '/v/d' }] } },
    { a: {} },
  ],

  [
    'keeps failing',
    { facts: [`${A}.state.waiting.message = ${NO_KEY} => ${NO_SECRET}`], steps: deletesSecret },
    { steps: kills },
  ],
  [
    'a new reason',
    {
      facts: [`${A}.state.waiting.message = x => ${NO_SECRET}`, ` ${FAILED} x`, ` ${FAILED} ${NO_SECRET}`],
      steps: deletesSecret,
    },
    `${A}.state.waiting.message = ${NO_SECRET} => x`,
  ],
  [
    'of the grace period',
    {
      facts: ['StopContainer a#0 = 4 => 3'],
      a: { lifecycle: { preStop: {} } },
      spec: { terminationGracePeriodSeconds: 4 },
    },
    'StopContainer a#0 = 4 => 5',
    { a: {} },
    'StopContainer a#0 = 4 => 0',
  ],
  [
    'that is ending',
    { facts: [KILLING, `+${UNHEALTHY} Get "http://IP:80/": EOF`], a: PROBED },
    { facts: [`+${UNHEALTHY} Get "http://IP:80/": no route to host`] },
    { facts: [`+${UNHEALTHY} Get "http://IP:80/": EOF`, KILLING] },
    { facts: [' event Normal Killing b: x', `+${UNHEALTHY} Get "http://IP:80/": EOF`] },
    { facts: [`+${UNHEALTHY} `, KILLING], a: { readinessProbe: { exec: {} } } },
    { facts: [KILLING, `${EXEC_ERROR} permission denied`], a: { readinessProbe: { exec: {} } } },
    `+${UNHEALTHY} 503`,
    `+${UNHEALTHY} Get "http://IP:81/": EOF`,
    '+event Warning Unhealthy a: Readiness probe errored in exec',
    { a: { readinessProbe: { tcpSocket: { port: 80 } } } },
    { a: {} },
  ],
  ['killed sandbox', { facts: [` ${IN} served GET /`, '+inside a#1 served GET /'], steps: kills }, { steps: [] }],
  [
    'fewer rounds',
    {
      facts: [
        'inside a#1 variable V = x',
        'inside a#2 variable V = => x',
        'CreateContainer a#1.called = true',
        `${A}.restartCount = several => 1`,
      ],
      looping: new Set('a'),
    },
    { facts: ['CreateContainer a#0.called = true', `${A}.restartCount = several => 0`] },
    `${A}.restartCount = several => 3`,
    'logs.a = stayin => leavin',
    { looping: new Set('b') },
  ],
  [
    'first probe',
    { facts: [`+${UNHEALTHY} dial tcp IP:80: connect: connection refused`], a: PROBED },
    `+${UNHEALTHY} dial tcp IP:81: connect: connection refused`,
    { a: { ...PROBED, args: ['doomed'] }, metadata: deleted },
    { a: { livenessProbe: { httpGet: { port: 80 } } } },
  ],
  [
    '25 Normal',
    { facts: [...normalEvents(24), NOT_KILLED, ' event Normal Killing b: x'] },
    { facts: [...normalEvents(24), NOT_KILLED] },
    { facts: [...normalEvents(26), NOT_KILLED] },
    { facts: [NOT_KILLED, ...normalEvents(25)] },
    { facts: [...normalEvents(24), '-event Normal Started a: x', ' event Normal Started b: x'] },
    '-event Warning X a: x',
  ],
  [
    "Skiff's 25 Warning",
    { facts: [SPAM, `-${UNAVAILABLE}`, ' event Warning New a: x'], warnings: { peer: 3, skiff: 26 } },
    { warnings: { peer: 25, skiff: 24 } },
    { facts: [`-${UNAVAILABLE}`, SPAM] },
    { facts: [' event Warning X a: 1', '-event Warning X a: 2'] },
    ' event Warning New a: again',
    '-event Warning FailedPreStopHook a: PreStopHook failed',
    NOT_KILLED,
  ],
  [
    "peer's 25 Warning",
    {
      facts: [
        SPAM,
        `+${UNAVAILABLE}`,
        '+event Warning FailedPreStopHook a: PreStopHook failed: it did not end in time',
      ],
      a: { ...failsWith(503), lifecycle: { preStop: {} } },
      warnings: { peer: 25, skiff: 3 },
    },
    { warnings: { peer: 24, skiff: 25 } },
    { facts: [`+${UNAVAILABLE}`, SPAM] },
    { facts: [`+${UNAVAILABLE}`] },
    '+event Warning FailedPreStopHook a: PreStopHook failed: wrong',
    { a: failsWith(503) },
    { a: { ...failsWith(404), lifecycle: { preStop: {} } } },
    { a: { lifecycle: { preStop: {} } } },
  ],
  [
    'The end of a log',
    `${A}.terminated.message = 1\n${fullLog('')} => ${fullLog('request <>\n')}`,
    `${A}.terminated.message = 1\n${fullLog('2\n')} => ${fullLog('request <>\n')}`,
    `${A}.terminated.message = 1\n2\n3\n => 2\n3\nrequest <>\n`,
    `${A}.terminated.message = 1\nrequest <>\n2\n => garbage\n`,
    `${A}.terminated.message = 1\nrequest <>\n => garbage\n`,
  ],
  [
    'end of a resize',
    { facts: ['+event Normal ResizeCompleted pod: Pod resize completed: {}'], steps: resizes },
    { steps: [] },
    'status.conditions[PodResizeInProgress].status = => True',
  ],
  [
    'failed pull',
    { facts: [` ${FAILED} ErrImagePull`, `${A}.state.waiting.reason = ErrImagePull => ImagePullBackOff`] },
    `${A}.state.running.startedAt = => TIME`,
  ],
  [
    'for its turn',
    {
      facts: ['StopContainer s#0 = 2', 'StopContainer a#0 = 2', 'StopContainer s#0 after = a#0,b#0 => a#0'],
      spec: { initContainers: [sidecar] },
    },
    { spec: { initContainers: [{ name: 's' }] } },
    'StopContainer s#0 after = a#0 => a#0,c#0',
    'StopContainer s#0 = 30',
  ],

  [
    "machine's memory",
    {
      facts: [`${IN} mount /v = tmpfs size=946176k => tmpfs size=1994752k`, `${CONFIG}.oomScoreAdj = 900 => 950`],
      machine: { memory: 2 ** 31 },
    },
    `${CONFIG}.oomScoreAdj = 900 => 960`,
    `${CONFIG}.oomScoreAdj = 1000 => 999`,
    'cgroup.memory.max = 4096 => max',
  ],
  [
    'inherits its ulimits',
    {
      facts: [`${IN} process Max processes = 1 1 x => 2 2 x`, `${IN} kernel oom_score_adj = 0 => 500`],
      machine: { hardLimits: { 'Max processes': '2' }, oomScore: 500 },
    },
    `${IN} process Seccomp = 2 => 0`,
    `${IN} process CapEff = 0 => 1`,
  ],
  [
    'on the disk',
    { facts: [`${IN} mount /v = ext4 ro,relatime => xfs ro,noatime`], machine: { disk: { type: 'xfs', options: '' } } },
    `${IN} mount /v = ext4 ro => xfs rw`,
  ],
  [
    'paths that a kernel',
    { facts: [`${IN} mount /proc/kcore = => tmpfs rw`], machine: { paths: ['/proc/kcore', '/proc/keys'] } },
    `${IN} mount /proc/keys = tmpfs rw =>`,
    `${CONFIG}.maskedPaths = ["/a"] =>`,
  ],
  [
    'Cgroup v2',
    {
      facts: [
        'cgroup.cpu.shares = 1024 =>',
        'cgroup.cpu.weight = => 39',
        `${IN} kernel cpu.shares = 1024 =>`,
        `${IN} kernel cpu.weight = => 100`,
      ],
      machine: { paths: ['/sys/fs/cgroup/cgroup.controllers'] },
    },
    'cgroup.memory.limit_in_bytes = 4096 =>',
  ],
  [
    'Other kernels',
    {
      facts: [
        `${IN} mount / = overlay ro,relatime => overlay ro`,
        `${IN} process Uid = 1 1`,
        `${A}.user.linux.uid = => 1`,
      ],
      machine: { versions: 'other' },
    },
    `${IN} mount / = overlay ro => overlay rw`,
    `${IN} process CapEff = 0 => 1`,
    'cgroup.cpu.shares = 2 => 3',
  ],

  [
    'critical pod',
    {
      facts: [
        'status.reason = UnexpectedAdmissionError => OutOfcpu',
        `status.message = no set of running pods found to reclaim (res: cpu, => ${REJECTED} Node didn't have enough resource: cpu,`,
      ],
    },
    'status.phase = Failed => Running',
  ],
  [
    'cannot enforce',
    {
      facts: [
        'status.phase = Running => Failed',
        'status.reason = => EmptyDirMediumNotSupported',
        `status.message = => ${REJECTED} x is not supported on this node`,
      ],
      spec: { volumes: [{ emptyDir: { medium: 'Tape' } }] },
    },
    { spec: {} },
    `${CONFIG}.called = => true`,
  ],
  [
    'Unconfined',
    {
      facts: [
        'status.reason = AppArmor =>',
        'status.phase = Failed => Running',
        `${A}.state.running.startedAt = => TIME`,
        `${CONFIG}.linux.securityContext.apparmor.profileType = => Unconfined`,
      ],
      a: unconfined,
    },
    {
      facts: [
        'status.reason = AppArmor =>',
        'status.phase = Failed => Pending',
        `${A}.state.waiting.reason = => CreateContainerError`,
      ],
    },
    `+${FAILED} apparmor is not supported`,
    `${A}.lastState.terminated.exitCode = => 1`,
    'status.conditions[Ready].status = => True',
    '+setback the start time changed',
    { a: {} },
  ],
  [
    'runAsGroup',
    { facts: [`-${NO_SANDBOX} x is specified without user`, 'status.podIP = => POD_IP'] },
    'RunPodSandbox sandbox#0.hostname = a => b',
    `${A}.state.waiting.reason = ContainerCreating => CreateContainerError`,
    `${A}.state.terminated.exitCode = => 1`,
    '+event Warning Unhealthy a: x',
  ],
  [
    'refused for a variable',
    {
      facts: waitsFor("couldn't use key a in Secret ns/binary: a variable cannot hold binary data"),
      a: { env: [{ valueFrom: { secretKeyRef: { name: 'binary', key: 'a' } } }] },
    },
    { a: { env: [{ valueFrom: { secretKeyRef: { name: 'a', key: 'a' } } }] } },
    `+${FAILED} another`,
    anotherContainer,
  ],
  [
    'not UTF-8 are replaced',
    {
      facts: [
        ...startsDespite('string field contains invalid UTF-8'),
        'status.phase = Pending => Running',
        'logs.a = waiting => stayin',
        '+event Warning InvalidEnvironmentVariable a: envFrom skips key b in Secret ns/binary: x',
      ],
      a: { envFrom: [{ secretRef: { name: 'binary' } }] },
    },
    { a: { envFrom: [{ secretRef: { name: 'a' } }] } },
    anotherContainer,
    'status.phase = Pending => Failed',
    'status.conditions[Ready].status = False => True',
    `${A}.restartCount = 0 => 3`,
  ],
  [
    'empty projected source',
    {
      facts: ['+event Warning ProjectedSourceEmpty pod: an empty source of the projected volume "v"'],
      spec: { volumes: [{ projected: { sources: [{}] } }] },
    },
    { spec: {} },
  ],
  [
    'lacks the mount point',
    {
      facts: [
        ...startsDespite('OCI runtime create failed: mount a to b: No such file'),
        'CreateContainer a#0.called = true',
      ],
    },
    `${CONFIG}.args = a => b`,
  ],
  [
    'largest quota',
    { facts: [...startsDespite('cpu.cfs_quota_us: invalid argument'), 'cgroup.cpu.cfs_quota_us = -1 => 100000000000'] },
    'cgroup.cpu.shares = 2 => 3',
  ],
  [
    'bandwidth',
    {
      facts: [`+${NO_SANDBOX} x-bandwidth must be a quantity`],
      metadata: { annotations: { 'kubernetes.io/ingress-bandwidth': 'x' } },
    },
    { metadata: {} },
    'status.phase = Pending => Failed',
  ],
  [
    'lowers no memory',
    {
      facts: [
        'status.conditions[PodResizeInProgress].message = x: missing pod memory usage =>',
        'UpdateContainerResources a#0.linux.memoryLimitInBytes = => 1048576',
        'cgroup.memory.max = max => 1048576',
      ],
      a: { resources: memory },
    },
    anotherContainer,
  ],
  [
    'gives a rejected pod',
    {
      facts: [`status.message = ${REJECTED}`, 'status.reason = X', ' event Warning X pod: x', 'status.hostIP = IP =>'],
      steps: [{ do: 'delete' }],
    },
    { steps: [] },
    'status.phase = Failed => Running',
  ],
  [
    'passed its deadline',
    { facts: [awaitsVolume, 'status.phase = Pending => Failed'], spec: { activeDeadlineSeconds: 1 } },
    { spec: {} },
  ],
  [
    'notices a change',
    {
      facts: [awaitsVolume, 'status.phase = Pending', 'status.observedGeneration = 1 => 2'],
      metadata: { generation: 2 },
    },
    'status.phase = Running',
  ],
];
