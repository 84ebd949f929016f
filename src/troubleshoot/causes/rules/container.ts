// Containers that have started: they exit, are killed, or do not become ready.

import { failedWithNode } from '../../../kube/api/contracts/node-stopped.ts';
import type { Container, ContainerStateTerminated, ContainerStatus, Pod } from '../../../kube/api/core/v1.gen.ts';
import { nodes, pods } from '../../../kube/api/core/v1.gen.ts';
import { isPodReady } from '../../../kube/api/helpers/pod-status.ts';
import { refKey } from '../../../kube/api/machinery/object-ref.ts';
import { type Cause, SETTLE_MS, SLOW_MS, START_MS, since, timeOf } from '../model/cause.ts';
import { type Cluster, eventText, eventTime } from '../model/cluster.ts';
import { inNamespace, kubectl } from '../model/command.ts';
import { lastWords } from '../model/last-words.ts';
import { SAFE } from '../model/risk.ts';
import type { LogKind } from '../model/source.ts';
import { deadlockCauses } from './deadlock.ts';
import { configuredCauses, dependencyCauses } from './dependency.ts';
import { forbiddenCause } from './forbidden.ts';
import { logCause } from './log-causes.ts';
import { damagedImageCauses } from './node.ts';
import { probeCause, probeFailure } from './probe.ts';
import { correctCommand, outOfMemory, START_REASONS, startCause } from './start.ts';
import { Template } from './template-fix.ts';

const QUOTED_LINES = 3;
const SIGNALS = new Map([
  [132, 'SIGILL'],
  [134, 'SIGABRT'],
  [137, 'SIGKILL'],
  [139, 'SIGSEGV'],
  [143, 'SIGTERM'],
]);

const quoted = (lines: readonly string[]) => lines.slice(-QUOTED_LINES).map((line) => `Log: ${line}`);

/** What the log's last error says, if it is a cause. */
function fromLog(
  pod: Pod,
  container: Container,
  log: readonly string[],
  cluster: Cluster,
  exitCode?: number,
): readonly Cause[] {
  // The runtime's own last words, when it could not execute the command.
  const exec = log.slice(-1).find((line) => /^exec \S+: (permission denied|no such file)/.test(line));
  if (exec) return [startCause(pod, container, exec, cluster)];
  const words = lastWords(log, exitCode);
  const lines = words.toReversed();
  const forbidden = forbiddenCause(pod, lines, cluster);
  if (forbidden) return [forbidden];
  const dependencies = dependencyCauses(pod, container, lines, true, cluster);
  const own = dependencies.length === 0 ? logCause(pod, container, words, log, cluster) : undefined;
  return own ? [own] : dependencies;
}

/** For a container that fails and whose log is known to be empty, the Services that its spec names. */
function silentCauses(pod: Pod, container: Container, lines: readonly string[], which: LogKind, cluster: Cluster) {
  const causes = lines.length === 0 ? configuredCauses(pod, container, cluster, true) : [];
  // There are also no lines if the log could not be read or masked.
  return causes.length > 0 && cluster.source.log(pod, container.name, which)?.every((line) => !line.trim())
    ? causes
    : [];
}

const logKind = ({ state }: ContainerStatus): LogKind => (state?.terminated ? 'current' : 'previous');

/** Whatever the cause, the evidence ends with the log's last error and its last lines. */
export function exitCauses(
  pod: Pod,
  container: Container,
  status: ContainerStatus,
  exit: ContainerStateTerminated,
  cluster: Cluster,
): readonly Cause[] {
  const { reason = '', message = '' } = exit;
  const damaged = damagedImageCauses(cluster.get(nodes, '', pod.spec.nodeName ?? ''), status.image);
  if (damaged.length > 0) return damaged;
  if (START_REASONS.test(reason)) return [startCause(pod, container, message, cluster)];
  const lines = [
    ...cluster.log(pod, container.name, logKind(status)),
    ...(cluster
      .output(pod, message)
      ?.split('\n')
      .filter((line) => line.trim()) ?? []),
  ];
  const last = quoted(lines);
  const shown = [...quoted(lastWords(lines).toReversed().slice(0, 2)), ...last];
  const { ref } = new Template(cluster, pod);
  return causesOfExit(pod, container, status, exit, lines, cluster).map((cause) => {
    const isOwn = refKey(cause.subject) === refKey(ref);
    const named = isOwn ? shown : last.map((line) => line.replace('Log', `Log of ${pod.metadata.name}`));
    const evidence = [...(cause.evidence ?? []), ...named];
    // A line that is there twice keeps its last place, which is the log's order.
    const text = (line: string | false | undefined) => (line || '').replace(`Log of ${pod.metadata.name}`, 'Log');
    return {
      ...cause,
      evidence: evidence.filter((line, i) => evidence.findLastIndex((one) => text(one) === text(line)) === i),
    };
  });
}

function causesOfExit(
  pod: Pod,
  container: Container,
  status: ContainerStatus,
  exit: ContainerStateTerminated,
  lines: readonly string[],
  cluster: Cluster,
): readonly Cause[] {
  const template = new Template(cluster, pod);
  const { name } = container;
  const { exitCode, reason = '' } = exit;
  const restarts = `Exit code ${exitCode}${reason ? ` (${reason})` : ''}${status.restartCount > 0 ? `, after ${status.restartCount} restarts` : ''}`;
  if (reason === 'OOMKilled') return [{ ...outOfMemory(pod, container, template), evidence: [restarts] }];
  if (failedWithNode(pod)) {
    const text = 'Run it again. A Job retries if its podFailurePolicy ignores the condition DisruptionTarget.';
    const cause = `Container ${name} was running when node ${pod.spec.nodeName} was stopped, and may not restart.`;
    const fix = template.thenRetry({ text });
    return [{ layer: 'containers', subject: template.ref, reason: 'NodeStopped', cause, fix }];
  }
  const [hook] = container.lifecycle?.postStart ? cluster.warnings(pod, /^FailedPostStartHook$/) : [];
  if (hook) return [startCause(pod, container, eventText(hook), cluster)];
  const deadlock = deadlockCauses(pod, lastWords(lines), cluster);
  if (deadlock.length > 0) return deadlock;
  const probe = probeFailure(pod, name, ['liveness', 'startup'], cluster);
  // A program that crashes by itself fails its probes too, but is not killed by a signal.
  const wasKilled =
    probe && [0, 137, 143].includes(exitCode) && eventTime(probe.event) >= timeOf(exit.startedAt) - SLOW_MS;
  if (wasKilled) {
    const dependencies = dependencyCauses(pod, container, lines, false, cluster);
    return dependencies.length > 0 ? dependencies : [probeCause(pod, container, probe, cluster)];
  }
  // A program that was killed had no say in it.
  const logged = [137, 139, 143].includes(exitCode) ? [] : fromLog(pod, container, lines, cluster, exitCode);
  if (logged.length > 0) return logged;
  const base = { layer: 'containers', subject: template.ref, evidence: [restarts] } as const;
  if (exitCode === 0) {
    const text = 'A server must stay in the foreground. A task that ends belongs in a Job';
    const fix =
      template.workload === pod
        ? template.change(`${text}, or in a pod that is not restarted.`, { restartPolicy: 'OnFailure' }, SAFE)
        : template.rollBackOr(template.byHand(`${text}.`));
    return [
      {
        ...base,
        reason: 'ContainerExits',
        // Some containers work, sleep and leave the next round to the kubelet.
        severity: exit.startedAt && timeOf(exit.finishedAt) - timeOf(exit.startedAt) >= START_MS ? 'warning' : 'error',
        cause: `The command of container ${name} ends with code 0, and the container is restarted each time.`,
        fix,
      },
    ];
  }
  if (exitCode === 127)
    return [
      {
        ...base,
        reason: 'CommandNotFound',
        cause: `A command or library does not exist in container ${name} (exit code 127).`,
        fix: correctCommand(template, name),
      },
    ];
  if (exitCode === 126) {
    const fix = template.rollBackOr(template.byHand('Make the file executable, or run it through its interpreter.'));
    return [
      {
        ...base,
        reason: 'CommandNotExecutable',
        cause: `A command in container ${name} is not executable (exit code 126).`,
        fix,
      },
    ];
  }
  const signal = SIGNALS.get(exitCode);
  const configured = signal ? [] : silentCauses(pod, container, lines, logKind(status), cluster);
  if (configured.length > 0) return configured;
  const logs = kubectl(
    'logs',
    pod.metadata.name,
    ...inNamespace(pod.metadata.namespace),
    `--container=${name}`,
    ...(status.state?.terminated ? [] : ['--previous']),
  );
  return [
    {
      ...base,
      reason: pod.spec.restartPolicy === 'Never' ? 'ContainerFailed' : 'CrashLoopBackOff',
      known: false,
      cause: `Container ${name} exited with code ${exitCode}${signal ? ` (${signal})` : ''}.`,
      fix: template.rollBackOr({
        text: 'The fault is in the application or its configuration: read its log.',
        commands: [logs],
        risk: SAFE,
      }),
    },
  ];
}

/** With one leader, the other replicas may fail their readiness probe on purpose. */
function mayBeStandby(pod: Pod, cluster: Cluster): boolean {
  const owner = cluster.ownerOf(pod);
  const revision = ({ metadata }: Pod) => metadata.labels?.['controller-revision-hash'];
  return (
    !!owner &&
    owner.kind !== 'DaemonSet' &&
    cluster.children(pods, owner).some((one) => isPodReady(one) && revision(one) === revision(pod))
  );
}

/** A container that runs, but is not ready or, as an init container, does not finish. */
export function waitingCauses(
  pod: Pod,
  container: Container,
  status: ContainerStatus,
  blocksStart: boolean,
  cluster: Cluster,
): readonly Cause[] {
  const { name, readinessProbe, startupProbe } = container;
  const started = status.state?.running?.startedAt;
  const isStarting = status.started === false && startupProbe;
  const {
    initialDelaySeconds = 0,
    periodSeconds = 10,
    failureThreshold = 3,
  } = (isStarting ? startupProbe : readinessProbe) ?? {};
  const after = since(started, Math.max(START_MS, (initialDelaySeconds + periodSeconds * failureThreshold) * 1000));
  const lines = cluster.log(pod, name, 'current');
  const deadlock = deadlockCauses(pod, lines.slice(-QUOTED_LINES), cluster);
  if (deadlock.length > 0) return deadlock.map((cause) => ({ ...cause, after: since(started, SETTLE_MS) }));
  const forbidden = forbiddenCause(pod, lines, cluster);
  const dependencies = forbidden ? [forbidden] : dependencyCauses(pod, container, lines, false, cluster);
  if (dependencies.length > 0) return dependencies;
  const standby = !isStarting && mayBeStandby(pod, cluster) && { severity: 'warning' as const };
  const probe = probeFailure(pod, name, isStarting ? ['startup'] : ['readiness'], cluster);
  if (probe && !blocksStart) return [{ ...probeCause(pod, container, probe, cluster), after, ...standby }];
  const [logged] = fromLog(pod, container, lines, cluster);
  if (logged) return [{ ...logged, after }];
  // An init container that polls a Service logs nothing, or words of its own.
  const awaited = blocksStart ? configuredCauses(pod, container, cluster, true) : [];
  if (awaited.length > 0)
    return awaited.map((cause) => ({ ...cause, after: Math.max(cause.after ?? 0, since(started, SETTLE_MS)) }));
  const template = new Template(cluster, pod);
  const base = { layer: 'applications', subject: template.ref, evidence: quoted(lines), known: false } as const;
  if (blocksStart) {
    const fix = template.byHand(
      'See what it waits for. An init container that is meant to keep running needs restartPolicy: Always.',
    );
    const cause = `Init container ${name} has not finished, so the other containers do not start.`;
    return [
      { ...base, reason: 'InitContainerRunning', severity: 'warning', cause, fix, after: since(started, SLOW_MS) },
    ];
  }
  const fix = { text: 'No event reports a failed probe. Check its readinessProbe and its log.' };
  return [
    {
      ...base,
      reason: 'NotReady',
      cause: `Container ${name} runs, but is not ready.`,
      fix,
      after: after + periodSeconds * 1000,
      ...standby,
    },
  ];
}

/** A ready container may still fail at its work. Only what the cluster's objects can confirm is taken from its log. */
export function quietCauses(pod: Pod, container: Container, cluster: Cluster): readonly Cause[] {
  const lines = cluster.log(pod, container.name, 'recent');
  const forbidden = forbiddenCause(pod, lines.slice(-QUOTED_LINES), cluster);
  const logged = forbidden
    ? [forbidden]
    : lines.length > 0
      ? dependencyCauses(pod, container, lines, false, cluster)
      : [];
  return logged.length > 0 ? logged : configuredCauses(pod, container, cluster);
}
