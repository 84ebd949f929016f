import { isSidecar } from '../../../src/kube/api/helpers/pod-containers.ts';
import type { Facts } from '../report.ts';
import { isEnding, isLogStart, isResized, wordOf } from './behaviour.ts';
import { HOOK_FAILURE } from './deliberate.ts';
import {
  type Context,
  containerOf,
  either,
  fits,
  has,
  type KnownDifference,
  nameIn,
  onlyPeer,
  onlySkiff,
  type Side,
  statusOf,
} from './rules.ts';

/** The probe of an Unhealthy event, if the container has it and the event names no other port. */
function failedProbe(fact: string, context: Context) {
  const container = containerOf(fact, context);
  const named = /^event Warning Unhealthy \S+: (\w+) probe /.exec(fact)?.[1]?.toLowerCase();
  const kind = (['liveness', 'readiness', 'startup'] as const).find((one) => one === named);
  const probe = kind && container?.[`${kind}Probe`];
  const port = (probe?.httpGet ?? probe?.tcpSocket)?.port;
  const number = container?.ports?.find(({ name }) => name === port)?.containerPort ?? port;
  const dialled = /(?:dial tcp |Get "https?:\/\/)[^\s/]+:(\d+)/.exec(fact)?.[1];
  return dialled === undefined || Number(dialled) === number ? probe : undefined;
}

/** Whether the container has the probe or hook of this event, and the message is one that it can cause. */
function isDeclaredFailure(fact: string, context: Context): boolean {
  if (/^event Warning FailedPreStopHook \S+ PreStopHook failed: /.test(fact))
    return HOOK_FAILURE.test(fact) && containerOf(fact, context)?.lifecycle?.preStop !== undefined;
  const { exec, httpGet, tcpSocket } = failedProbe(fact, context) ?? {};
  const message = /^[^:]+: \w+ probe failed: (.*)/s.exec(fact)?.[1] ?? '';
  if (exec) return /^(output [1-9]|command timed out)/.test(message);
  if (tcpSocket) return message.startsWith('dial tcp ');
  if (!httpGet) return false;
  return message.startsWith('Get "') || message === `HTTP probe failed with statuscode: ${httpGet.path?.slice(-3)}`;
}

/** What the runtimes say of a command in a container that ends. */
const ENDED_TASK =
  /probe errored .*(not found|no running task|not running|stopped|exited|deleted|closed|canceled|setns|no such (process|file)|broken pipe)/is;

/** Whether two messages are the ends of logs that differ only in the requests of probes. */
function areEndsOfOneLog(a: string, b: string): boolean {
  const isRequest = (line: string) => line.includes('request <>');
  const parse = (text: string) => {
    // The first line may be cut.
    const [first = '', ...rest] = text.split('\n');
    const own = rest
      .map((line) => line.replace(/request <>.*/s, ''))
      .filter((line, i) => line || !isRequest(rest[i] ?? ''));
    return { text, first, lines: rest.length, own: own.join('\n') };
  };
  const [short, long] = [parse(a), parse(b)].sort((x, y) => x.own.length - y.own.length);
  if (!short || !long?.own.endsWith(short.own)) return false;
  // A message has at most 80 lines and 2,048 bytes, so requests can push other lines out.
  const isFull = short.lines >= 79 || Buffer.byteLength(short.text) > 1024;
  return isFull || (short.first === long.first && short.own === long.own);
}

/** What the spam filter lets through for one pod and type. */
const EVENT_BURST = 25;
/** In the order in which they were first written. */
const eventsOf = (facts: Facts, type: string) => Object.keys(facts).filter((one) => one.startsWith(`event ${type} `));
const reasonOf = (event: string) => event.split(' ')[2];
const withoutMessage = (event: string) => event.split(':')[0];
const hasSpentWarnings = (side: Side, context: Context) =>
  context.warnings[side] >= EVENT_BURST && has(context[side], /^event Warning Unhealthy /);

/** Whether `event` is one of `events`, and the other side had no budget for any later one. */
function followsAll(event: string, events: readonly string[], hadBudget: (event: string) => boolean): boolean {
  // Containers are stopped and probed in parallel.
  const isConcurrent = (one: string) =>
    /^event \w+ (Killing|Unhealthy) /.test(one) && reasonOf(one) === reasonOf(event) && nameIn(one) !== nameIn(event);
  const index = events.indexOf(event);
  return index >= 0 && events.slice(index + 1).every((one) => isConcurrent(one) || !hadBudget(one));
}

/** What depends on the moment of the snapshot, with either kubelet. */
export const timing: readonly KnownDifference[] = [
  {
    reason: 'A start that keeps failing has been retried since the last step, or not yet',
    matches: ({ fact, peer, skiff }, context) => {
      const step = context.steps.find((one) => one.do === 'change');
      if (!step) return false;
      if (/^RunPodSandbox \S+\.annotations\.changed$/.test(fact))
        return (
          (skiff ?? peer) === step.name &&
          ![context.peer, context.skiff].some((facts) => has(facts, /^CreateContainer/))
        );
      const noKey = new RegExp(`^couldn't find key \\S+ in ${step.kind} \\S+/${step.name}$`);
      const both = [peer, skiff];
      return (
        fact.endsWith('.state.waiting.message') &&
        both.includes(`${step.kind.toLowerCase()} "${step.name}" not found`) &&
        both.some((one) => fits(one, noKey))
      );
    },
  },
  {
    // SyncPod writes the status before it starts containers.
    reason: 'When a start fails for a new reason, Kubernetes has the event at once, and the status at its next sync',
    matches: ({ fact, peer, skiff }, context) => {
      const name = /^status\.\w+\[([^\]]+)\]\.state\.waiting\.message$/.exec(fact)?.[1];
      const step = context.steps.at(-1);
      const isOnBoth = (message = '') =>
        [context.peer, context.skiff].every((facts) => `event Warning Failed ${name}: Error: ${message}` in facts);
      if (step?.do !== 'change' || !isOnBoth(peer) || !isOnBoth(skiff)) return false;
      return step.patch
        ? !!skiff?.endsWith(` in ${step.kind} ${context.pod.metadata.namespace}/${step.name}`)
        : skiff === `${step.kind.toLowerCase()} "${step.name}" not found`;
    },
  },
  {
    reason: 'A hook, or the wait for other containers, takes more or less of the grace period',
    matches: ({ fact, peer, skiff }, context) => {
      const container = /^StopContainer \S+$/.test(fact) ? containerOf(fact, context) : undefined;
      const waits = container && (isSidecar(container) || container.lifecycle?.preStop);
      const { spec } = context.pod;
      const periods = [spec, container?.livenessProbe, container?.startupProbe].map(
        (one) => one?.terminationGracePeriodSeconds ?? 0,
      );
      const longest = Math.max(
        2,
        ...periods,
        ...context.steps.map((step) => (step.do === 'delete' && step.gracePeriodSeconds) || 0),
      );
      return !!waits && Number(skiff) >= 2 && Number(skiff) <= longest && Math.abs(Number(peer) - Number(skiff)) <= 10;
    },
  },
  {
    reason: 'A probe may meet a container that is ending',
    matches: ({ fact, peer }, context) => {
      const probe = failedProbe(fact, context);
      if (!probe || !isEnding(fact, context[peer ? 'peer' : 'skiff'], context)) return false;
      // A command that is killed with its container fails without output.
      if (probe.exec) return ENDED_TASK.test(fact) || fact.endsWith(' probe failed: ');
      if (probe.tcpSocket) return /probe failed: .*(connection reset|i\/o timeout|no route to host)/.test(fact);
      return (
        !!probe.httpGet &&
        /probe failed: .*(connection reset|EOF|broken pipe|i\/o timeout|no route to host|awaiting headers)/.test(fact)
      );
    },
  },
  {
    reason: 'A probe may wait for its timeout at the address of a killed sandbox, and not reach the next one meanwhile',
    matches: ({ fact, peer }, context) =>
      /^inside \S+#1 served /.test(fact) &&
      context.steps.some((step) => step.do === 'kill the sandbox') &&
      fact.replace('#1 ', '#0 ') in (peer === undefined ? context.peer : context.skiff),
  },
  {
    reason: 'A crash loop has had more or fewer rounds',
    matches: ({ fact, peer, skiff }, context) => {
      if (!context.looping.has(nameIn(fact))) return false;
      if (/^status\.\S+\.restartCount$/.test(fact)) {
        const instance = `${nameIn(fact)}#${skiff === 'several' ? 1 : skiff}`;
        return skiff !== '0' && `CreateContainer ${instance}.called` in context.skiff;
      }
      if (fact.startsWith('logs.')) return isLogStart(skiff, fact, context);
      if (peer !== undefined && skiff !== undefined) return false;
      const round = /^\w+ [\w-]+#([2-9]|\d\d)\b/.exec(fact)?.[1];
      if (!round) return /^event Warning BackOff \S+ Back-off restarting failed container/.test(fact);
      // A further round repeats the second.
      const second = context.skiff[fact.replace(`#${round}`, '#1')];
      return skiff === undefined || skiff === second || skiff === second?.replace(/(?<=^|\/)1(?=$|\.log$)/, round);
    },
  },
  {
    reason: 'The first probe may come before the container listens',
    matches: ({ fact, peer }, context) => {
      const probe = failedProbe(fact, context);
      if (!probe || probe.exec || !/probe failed: .*connection refused$/.test(fact)) return false;
      if (wordOf('doomed', fact, context) === undefined) return true;
      // Both sides must report the probe that kills a doomed container. Its other probes may come too late for that.
      return Number(probe.failureThreshold) > 100 || isEnding(fact, context[peer ? 'peer' : 'skiff'], context);
    },
  },
  {
    reason: 'A pod gets at most 25 Normal events at once, and one of them may be StoppingSandbox',
    when: ({ skiff }) => eventsOf(skiff, 'Normal').length === EVENT_BURST,
    matches: ({ fact, skiff }, context) => {
      // The kubelets word Normal events differently.
      const written = eventsOf(context.skiff, 'Normal').map(withoutMessage);
      return (
        skiff === undefined &&
        followsAll(fact, eventsOf(context.peer, 'Normal'), (one) => written.includes(withoutMessage(one)))
      );
    },
  },
  {
    reason:
      "A failing probe has used up Skiff's 25 Warning events for a pod, so it writes only the first of each reason",
    when: (context) => hasSpentWarnings('skiff', context),
    matches: ({ fact, skiff }, context) => {
      const written = eventsOf(context.skiff, 'Warning');
      const firstLike = (event: string) => written.find((one) => reasonOf(one) === reasonOf(event));
      const neededBudget = (one: string) =>
        written.includes(one) && (one !== firstLike(one) || one === firstLike(fact));
      return (
        skiff === undefined &&
        firstLike(fact) !== undefined &&
        followsAll(fact, eventsOf(context.peer, 'Warning'), neededBudget)
      );
    },
  },
  {
    reason: "A failing probe has used up the peer's 25 Warning events for a pod, so only Skiff reports a later failure",
    when: (context) => hasSpentWarnings('peer', context),
    matches: ({ fact, peer }, context) =>
      peer === undefined &&
      isDeclaredFailure(fact, context) &&
      followsAll(fact, eventsOf(context.skiff, 'Warning'), (one) => one in context.peer),
  },
  {
    reason: "The end of a log, as a termination message, has more or fewer of the probes' requests",
    matches: ({ fact, peer = '', skiff = '' }) => {
      return (
        fact.endsWith('.terminated.message') &&
        `${peer}${skiff}`.includes('request <>') &&
        skiff.endsWith('\n') &&
        areEndsOfOneLog(peer, skiff)
      );
    },
  },
  {
    reason: 'Kubernetes may report the end of a resize only at its next periodic sync',
    when: (context) =>
      isResized(context) &&
      has(context.skiff, /^event Normal ResizeCompleted /) &&
      !has(context.peer, /^event Normal ResizeCompleted /),
    matches: either(
      onlyPeer(/^status\.conditions\[PodResizeInProgress\]\.(?!reason|message)/),
      onlySkiff(/^event Normal ResizeCompleted pod: Pod resize completed: \{/),
    ),
  },
  {
    reason: 'A failed pull alternates with its backoff',
    matches: ({ fact, skiff = '' }, context) => {
      const failed = ['ErrImagePull', 'ErrImageNeverPull'].map(
        (reason) => `event Warning Failed ${nameIn(fact)}: Error: ${reason}`,
      );
      if (!failed.some((event) => context.peer[event] && context.skiff[event])) return false;
      if (fact.startsWith('event '))
        return /^event \w+ \w+ \S+ (Back-off (pulling|restarting)|Error: ImagePullBackOff$)/.test(fact);
      if (fact.startsWith('logs.'))
        return isLogStart(skiff, fact, context) || /^container .* is waiting to start: .*(pull|Pull)/.test(skiff);
      const isLooping = !skiff && statusOf(fact, context.skiff, 'restartCount') === 'several';
      if (fact.endsWith('.waiting.reason'))
        return /^(ErrImage(Never)?Pull|ImagePullBackOff|CrashLoopBackOff)$/.test(skiff) || isLooping;
      if (fact.endsWith('.waiting.message'))
        return (
          /^(Back-off pulling|back-off \w+ restarting|failed to pull|Container image|rpc error)/.test(skiff) ||
          isLooping
        );
      // The instance with the previous image is the state or the last state.
      const field = /\]\.(?:state|lastState)\.(?:terminated|crashLoop)\.(\w+)$/.exec(fact)?.[1];
      const ended = (facts: Facts) =>
        ['state.terminated', 'state.crashLoop', 'lastState.terminated']
          .map((state) => statusOf(fact, facts, `${state}.${field}`))
          .find(Boolean);
      return !!field && ended(context.peer) === ended(context.skiff);
    },
  },
  {
    reason: 'A sidecar does not wait for its turn beyond the grace period',
    matches: ({ fact, peer = '', skiff = '' }, context) => {
      const [side, fewer, more] =
        peer.length < skiff.length ? (['peer', peer, skiff] as const) : (['skiff', skiff, peer] as const);
      const container = containerOf(fact, context);
      const hasStopped = (name: string) => !name || `StopContainer ${name}` in context.skiff;
      return (
        fact.endsWith(' after') &&
        !!container &&
        isSidecar(container) &&
        skiff.split(',').every(hasStopped) &&
        context[side][fact.slice(0, -' after'.length)] === '2' &&
        fewer.split(',').every((name) => !name || more.split(',').includes(name))
      );
    },
  },
];
