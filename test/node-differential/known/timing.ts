import { allContainers, isSidecar } from '../../../src/kube/api/helpers/pod-containers.ts';
import { wordsOf } from '../rest.ts';
import { has, type KnownDifference } from './rules.ts';

/** What depends on the moment of the snapshot or on the machine, with either kubelet. */
export const timing: readonly KnownDifference[] = [
  {
    reason: 'A start that keeps failing has been retried since the last step, or not yet',
    matches: ({ fact, peer, skiff }, context) => {
      if (context.steps.length === 0) return false;
      if (/^RunPodSandbox \S+\.annotations\.changed$/.test(fact))
        return ![context.peer, context.skiff].some((facts) => has(facts, /^CreateContainer/));
      const isOfKey = (text = '') => text.startsWith("couldn't find key");
      const isOfObject = (text = '') => text.endsWith('" not found');
      const isOneAhead = (isOfKey(peer) && isOfObject(skiff)) || (isOfKey(skiff) && isOfObject(peer));
      return fact.endsWith('.state.waiting.message') && isOneAhead;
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
    matches: ({ fact, peer, skiff }, { pod }) => {
      const container = allContainers(pod).find(({ name }) => fact.startsWith(`StopContainer ${name}#`));
      const waits = container && (isSidecar(container) || container.lifecycle?.preStop);
      return !!waits && Math.abs(Number(peer) - Number(skiff)) <= 10;
    },
  },
  {
    reason: 'A probe may meet a container that is ending',
    matches: ({ fact }) =>
      /^event Warning Unhealthy \S+: \w+ probe (errored .*(exec|task|container)|failed: .*(connection reset|EOF|broken pipe|i\/o timeout|no route to host|awaiting headers))/.test(
        fact,
      ),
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
    matches: ({ fact, peer, skiff }, { looping }) =>
      [...looping].some(
        (name) =>
          ((peer === undefined || skiff === undefined) &&
            new RegExp(`^(\\w+ ${name}#([2-9]|\\d\\d)|event Warning BackOff ${name}:)`).test(fact)) ||
          new RegExp(`^(status\\.\\w+\\[${name}\\]\\.restartCount$|logs\\.${name})`).test(fact),
      ),
  },
  {
    reason: 'The first probe may come before the container listens',
    matches: ({ fact }, { pod }) => {
      const name = /^event Warning Unhealthy (\S+): \w+ probe failed: .*connection refused$/.exec(fact)?.[1];
      return (
        name !== undefined && (!wordsOf(pod, name).includes('doomed') || pod.metadata.deletionTimestamp !== undefined)
      );
    },
  },
  {
    reason: 'A pod gets at most 25 Normal events at once, and one of them may be StoppingSandbox',
    matches: ({ fact, skiff }, context) =>
      fact.startsWith('event Normal ') &&
      skiff === undefined &&
      Object.keys(context.skiff).filter((one) => one.startsWith('event Normal ')).length >= 25,
  },
  {
    reason: 'A pod gets at most 25 Warning events at once, and a failing probe has used them up on the slower node',
    matches: ({ fact, peer, skiff }, { warnings }) =>
      fact.startsWith('event Warning ') &&
      ((peer === undefined && warnings.peer >= 25) || (skiff === undefined && warnings.skiff >= 25)),
  },
  {
    reason: "The end of a log, as a termination message, has more or fewer of the probes' requests",
    matches: ({ fact, peer = '', skiff = '' }) =>
      fact.endsWith('erminated.message') &&
      `${peer}${skiff}`.includes('request <>') &&
      /exiting\n(request <>.*\n)*$/.test(peer) === /exiting\n(request <>.*\n)*$/.test(skiff),
  },
  {
    reason: 'Kubernetes may report the end of a resize only at its next periodic sync',
    matches: ({ fact }, context) =>
      /^(status\.conditions\[PodResizeInProgress\]|event Normal ResizeCompleted )/.test(fact) &&
      has(context.skiff, /^event Normal ResizeCompleted /) &&
      !has(context.peer, /^event Normal ResizeCompleted /),
  },
  {
    reason: 'A failed pull alternates with its backoff',
    matches: ({ fact }, context) => {
      if (/^event (Normal BackOff \S+: Back-off pulling|Warning Failed \S+: Error: ImagePullBackOff)/.test(fact))
        return true;
      const name = /^(?:status\.\w+\[([^\]]+)\]\.(?:state|lastState)\.|logs\.([\w-]+)|event Warning BackOff (\S+):)/
        .exec(fact)
        ?.slice(1)
        .join('');
      const failed = new RegExp(`^event Warning Failed ${name}: Error: ErrImage(Never)?Pull`);
      return name !== undefined && has(context.peer, failed) && has(context.skiff, failed);
    },
  },
  {
    reason: 'A sidecar does not wait for its turn beyond the grace period',
    matches: ({ fact, peer = '', skiff = '' }, context) =>
      fact.endsWith(' after') &&
      context[peer.length < skiff.length ? 'peer' : 'skiff'][fact.slice(0, -' after'.length)] === '2',
  },
  {
    reason: 'The recording is from another machine',
    matches: ({ fact }, { isSameMachine }) =>
      !isSameMachine &&
      /^(inside \S+ (process (Cap|Max|Seccomp)|kernel|mount) ?|cgroup\.|status\.\S+\.(imageID|user\.))|\.resources\.(oomScoreAdj|unified|hugepageLimits)|\.(image\.image|maskedPaths|recursiveReadOnly)$/.test(
        fact,
      ),
  },
];
