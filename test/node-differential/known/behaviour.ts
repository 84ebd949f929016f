/** What a container's spec and the words of image/run.sh let it do. They give Skiff's value where the peer has none. */

import { resolve } from 'node:path';
import { allContainers } from '../../../src/kube/api/helpers/pod-containers.ts';
import { variableObjects } from '../../../src/node/kubelet/env/variables.ts';
import type { Facts } from '../report.ts';
import { wordsOf } from '../rest.ts';
import { type Context, containerOf, nameIn } from './rules.ts';

/** The value of a word, such as "1" for "exit=1", or "" if it has none. Undefined if the container lacks the word. */
export const wordOf = (name: string, fact: string, { pod }: Context): string | undefined =>
  wordsOf(pod, nameIn(fact))
    .find((word) => word.split('=')[0] === name)
    ?.slice(name.length + 1);

/** What may keep the container of a fact from running, at each stage. */
function obstaclesOf(fact: string, context: Context) {
  const container = containerOf(fact, context);
  const { image = '', imagePullPolicy, command, workingDir = '', volumeMounts = [], lifecycle } = container ?? {};
  const security = [context.pod.spec.securityContext, container?.securityContext];
  return {
    pull: imagePullPolicy === 'Always' || !/^localhost:1\/probe:(?!missing)/.test(image),
    config: /"(envFrom|\w+KeyRef|resourceFieldRef|subPath\w*)":|"runAsNonRoot":true/.test(
      JSON.stringify([container, security]),
    ),
    start: command?.[0] === '/missing' || /^[^/]|^\/etc\/passwd/.test(workingDir) || volumeMounts.length > 0,
    hook: lifecycle?.postStart !== undefined,
  };
}

/** Whether these can be the first six bytes of the container's log. */
export function isLogStart(start: string | undefined, fact: string, context: Context): boolean {
  const says = (word: string) => wordOf(word, fact, context) !== undefined;
  const obstacles = obstaclesOf(fact, context);
  const starts: Record<string, boolean> = {
    leavin: says('exit'),
    doomed: says('doomed'),
    stayin: says('once') || !(says('exit') || says('doomed')),
    reques: says('serve'),
    // An instance that could not start, was killed by its hook, or has only just been restarted.
    '': obstacles.start || obstacles.hook || context.looping.has(nameIn(fact)),
  };
  return starts[start ?? ''] === true;
}

/** Whether the container can have this value in its status. */
export function isOwnStatus(fact: string, value: string | undefined, context: Context): boolean {
  if (value === undefined) return true;
  const { pull, config, start, hook } = obstaclesOf(fact, context);
  const [exit, term] = [wordOf('exit', fact, context), wordOf('term', fact, context)];
  const isKilled = hook || wordOf('doomed', fact, context) !== undefined || context.steps.length > 0;
  if (fact.endsWith('.exitCode'))
    return [exit, start && '128', ...(isKilled ? [term ?? '0', '137'] : [])].includes(value);
  if (fact.endsWith('.restartCount')) return value === '0' || exit !== undefined || start || isKilled;
  if (fact.endsWith('At')) return value === 'TIME';
  if (!fact.endsWith('.waiting.reason')) return true;
  if (/^(ErrImage(Never)?Pull|ImagePullBackOff|InvalidImageName)$/.test(value)) return pull;
  const reasons: Record<string, boolean> = {
    PodInitializing: context.pod.spec.initContainers !== undefined,
    ContainerCreating: Object.keys(context.skiff).some((one) => one.startsWith('event Warning FailedMount ')),
    CreateContainerConfigError: config,
  };
  return reasons[value] === true;
}

/** Whether the pod gives cause for this event. */
export function isOwnEvent(event: string, context: Context): boolean {
  const [, type, reason = ''] = event.split(' ');
  if (type === 'Normal')
    return /^(Pulling|Pulled|Created|Started|Killing|BackOff|SandboxChanged|DeadlineExceeded|Resize\w+)$/.test(reason);
  const { pull, config, start, hook } = obstaclesOf(event, context);
  const container = containerOf(event, context);
  const { spec } = context.pod;
  const causes: Record<string, unknown> = {
    Failed: pull || config || start || hook,
    InspectFailed: pull,
    ErrImageNeverPull: pull,
    BackOff: start || hook || ['exit', 'doomed'].some((word) => wordOf(word, event, context) !== undefined),
    Unhealthy: ['unready', 'doomed'].some((word) => wordOf(word, event, context) !== undefined),
    FailedPostStartHook: hook,
    FailedPreStopHook: container?.lifecycle?.preStop,
    InvalidEnvironmentVariable:
      /: (envFrom skips key b|U\+FFFD replaces the bytes that are not UTF-8 in key a) in Secret \S+\/binary: /.test(
        event,
      ) &&
      container &&
      variableObjects(container).some(({ kind, name }) => kind === 'secret' && name === 'binary'),
    FailedMount: spec.volumes,
    DNSConfigForming: spec.dnsConfig,
  };
  return !!causes[reason];
}

/** Whether the side wrote the event after it had begun to stop that container, or the container ends by itself. */
export function isEnding(event: string, facts: Facts, context: Context): boolean {
  const events = Object.keys(facts).filter((fact) => fact.startsWith('event '));
  const killing = events.findIndex((one) => one.startsWith(`event Normal Killing ${nameIn(event)}: `));
  // The spam filter may have dropped that event.
  const isUnreported = killing < 0 && `StopContainer ${nameIn(event)}#0` in facts;
  return (
    (killing >= 0 && killing < events.indexOf(event)) ||
    isUnreported ||
    wordOf('exit', event, context) !== undefined ||
    context.allSteps.some((step) => step.do === 'kill the sandbox')
  );
}

/** Whether a directory of this name is on the way to a mount or subPath. */
export function isMountPoint(name: string, { pod }: Context): boolean {
  const paths = allContainers(pod).flatMap(({ volumeMounts = [], terminationMessagePath = '' }) => [
    terminationMessagePath,
    ...volumeMounts.map(({ mountPath, subPath = '' }) => `${mountPath}/${subPath}`),
  ]);
  return paths.some((path) => resolve('/', path).split('/').slice(2).includes(name));
}

/** The container's mount at this path. */
export const mountAt = (path: string, fact: string, context: Context) =>
  containerOf(fact, context)?.volumeMounts?.find(({ mountPath }) => resolve('/', mountPath) === resolve('/', path));

export const isResized = ({ allSteps }: Context): boolean =>
  allSteps.some((step) => step.do === 'patch' && step.subresource === 'resize');
