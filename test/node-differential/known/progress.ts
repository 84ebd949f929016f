/** The facts that follow when a pod gets further on one side than on the other. */

import { allContainers } from '../../../src/kube/api/helpers/pod-containers.ts';
import { isLogStart, isOwnEvent, isOwnStatus } from './behaviour.ts';
import { type Context, either, fits, has, is, type Matches, nameIn, type Side, statusOf } from './rules.ts';

const OF_INSTANCE = /^(inside|\w+Container\w*|ExecSync) ([\w-]+#\d+)/;
const OF_SANDBOX =
  /^(RunPodSandbox |cgroup\.|status\.podIPs?$|event \w+ (FailedCreatePodSandBox|DNSConfigForming|Sandbox\w+) )/;

/** Without a counterpart, what a container does cannot be compared. */
const lackedBy =
  (side: Side, name: RegExp): Matches =>
  (difference) =>
    !difference[side] && name.test(difference.fact);

/** Skiff rejects the pod, and has nothing of what follows when the peer starts it. */
export const rejectedBySkiff: Matches = either(
  is(/^status\.phase$/, /^(Pending|Running|Succeeded)$/, 'Failed'),
  lackedBy('skiff', /^(status\.(conditions|\w+Statuses|hostIP)|logs\.|event |setback |order of starts)/),
  lackedBy('skiff', OF_INSTANCE),
  lackedBy('skiff', OF_SANDBOX),
);

const isOwnLog = (fact: string, text: string | undefined, context: Context) =>
  isLogStart(text, fact, context) || fits(text, /^container .* is (waiting to start: |terminated$)/);

/** The peer rejects the pod. Skiff starts it, and gets as far as the pod's spec allows. */
export const rejectedByPeer: Matches = ({ fact, peer, skiff = '' }, context) => {
  if (fact === 'status.phase') return peer === 'Failed' && followsFromContainers(fact, skiff, context);
  if (peer) return false;
  if (/^status\.conditions\[(Initialized|\w*Ready)\]\.(status|reason|message)$/.test(fact))
    return followsFromContainers(fact, skiff, context);
  if (/^status\.\w+Statuses/.test(fact)) return isOwnStatus(fact, skiff, context);
  if (fact.startsWith('event ')) return isOwnEvent(fact, context);
  if (fact.startsWith('logs.')) return isOwnLog(fact, skiff, context);
  return [/^(status\.(conditions|hostIP)|order of starts)/, OF_INSTANCE, OF_SANDBOX].some((name) => name.test(fact));
};

/** The side's reason and message for a rejection, in the status and as an event. */
export const rejectionBy =
  (side: Side): Matches =>
  ({ fact }, context) => {
    const { 'status.reason': reason, 'status.message': message } = context[side];
    return (
      /^status\.(reason|message)$/.test(fact) ||
      fact === `event Warning ${reason} pod: ${message?.replace('Pod was rejected: ', '')}`
    );
  };

/** The containers whose state has this message on that side. */
export function failingWith(message: RegExp, side: Side, context: Context): string[] {
  return Object.entries(context[side]).flatMap(([fact, text]) =>
    /\.state\.\w+\.message$/.test(fact) && message.test(text) ? nameIn(fact) : [],
  );
}

/** The phase and conditions of a pod that has a container which does not run. */
const HELD_POD =
  /^status\.(phase=(Pending|Running|Failed)|conditions\[(Initialized|\w*Ready)\]\.(status=False|reason=(ContainersNot\w+|PodFailed)|message=(containers with .*)?))$/;
const POD_REASON =
  /^(ContainersNot\w+|Pod(Failed|Completed)|ReadinessGatesNotReady|containers with .*|.*readiness gate .*|)$/;

/** Whether Skiff's phase or condition agrees with the statuses of its containers. */
function followsFromContainers(fact: string, value: string, { pod, skiff }: Context): boolean {
  const all = (field: string, expected: string) =>
    pod.spec.containers.every(({ name }) => statusOf(`logs.${name}`, skiff, field) === expected);
  if (fact === 'status.phase') {
    const phases: Record<string, boolean> = {
      Pending: has(skiff, /\.state\.waiting\./),
      Running: has(skiff, /\.(state\.(running|crashLoop)|lastState)\./),
      Succeeded: all('state.terminated.exitCode', '0'),
      Failed: has(skiff, /\.state\.terminated\.exitCode=[^0]|^status\.reason=DeadlineExceeded/),
    };
    return phases[value] === true;
  }
  if (!fact.endsWith('.status')) return POD_REASON.test(value);
  return value === 'False' || (value === 'True' && (fact.includes('Initialized') || all('ready', 'true')));
}

function held(side: Side, namesOf: (context: Context) => readonly string[]): Matches {
  return (difference, context) => {
    const { fact, skiff = '' } = difference;
    const [own, names] = [context[side], namesOf(context)];
    const isHeld = (name: string) =>
      names.includes(name) || statusOf(`logs.${name}`, own, 'state.waiting.reason') === 'PodInitializing';
    const others = (starts = '') =>
      starts
        .split(',')
        .filter((one) => one && !isHeld(one.replace('#0', '')))
        .join();
    if (fact === 'order of starts') return others(difference.peer) === others(skiff);
    if (HELD_POD.test(`${fact}=${own[fact] ?? ''}`)) return followsFromContainers(fact, skiff, context);
    // A pod that has ended has lost its sandbox.
    const isEnded = (one: Side) => /Succeeded|Failed/.test(context[one]['status.phase'] ?? '');
    if (
      isEnded('peer') !== isEnded('skiff') &&
      /^(cgroup\.|status\.conditions\[(PodReadyTo\w+\]\.status|Initialized\]\.reason))/.test(fact)
    )
      return true;
    if (!isHeld(nameIn(fact))) return false;
    // If both sides have created an instance, their requests must still be equal.
    const [, call, instance] = OF_INSTANCE.exec(fact) ?? [];
    if (call === 'CreateContainer' || call === 'StartContainer')
      return [context.peer, context.skiff].some((facts) => !facts[`${call} ${instance}.called`]);
    if (call) return !own[fact];
    if (fact.startsWith('event ')) {
      if (!skiff) return side === 'skiff' || /^event Warning (Failed|BackOff) /.test(fact);
      if (side === 'peer') return isOwnEvent(fact, context);
      return fact === `event Warning Failed ${nameIn(fact)}: Error: ${statusOf(fact, own, 'state.waiting.message')}`;
    }
    if (fact.startsWith('logs.'))
      return side === 'peer' ? isOwnLog(fact, difference.skiff, context) : /^$|is waiting to start: \w+$/.test(skiff);
    if (fact.endsWith('.restartCount') && side === 'peer')
      return (
        skiff === '0' || `CreateContainer ${nameIn(fact)}#${skiff.replace('several', '1')}.called` in context.skiff
      );
    if (/\]\.(ready|started|state\.running\.startedAt)$/.test(fact)) return !own[fact] && /^(true|TIME|)$/.test(skiff);
    if (side === 'skiff' && skiff)
      return /\]\.(restartCount=0|state\.waiting\.(reason=(CreateContainerConfigError|ContainerCreating|PodInitializing)|message=.*))$/.test(
        `${fact}=${skiff}`,
      );
    return (
      /\]\.(state|lastState|restartCount|imageID|containerID|resources|allocatedResources|user)\b/.test(fact) &&
      isOwnStatus(fact, difference.skiff, context)
    );
  };
}

/** These containers cannot start on that side. The others are still compared, unless they wait for one of these. */
export const containersHeldBy = (side: Side, message: RegExp): Matches =>
  held(side, (context) => failingWith(message, side, context));

/** The side has no sandbox for the pod. */
export const sandboxHeldBy = (side: Side): Matches =>
  either(
    held(side, ({ pod }) => allContainers(pod).map(({ name }) => name)),
    is(
      /^status\.conditions\[PodReadyToStartContainers\]\.status$/,
      side === 'peer' ? 'False' : 'True',
      side === 'peer' ? 'True' : 'False',
    ),
    (difference, context) =>
      lackedBy(side, context[side]['RunPodSandbox sandbox#0.called'] ? /^status\.podIPs?$/ : OF_SANDBOX)(
        difference,
        context,
      ),
  );
