import { basename, resolve } from 'node:path';
import { allContainers } from '../../../src/kube/api/helpers/pod-containers.ts';
import { isJsonObject } from '../../../src/kube/schema/json/json.ts';
import { isMountPoint, isResized, mountAt } from './behaviour.ts';
import {
  type Context,
  containerOf,
  derived,
  either,
  fits,
  has,
  type KnownDifference,
  listOf,
  nameIn,
  onlyPeer,
  onlySkiff,
  reworded,
} from './rules.ts';

const START_ERROR = /^event Warning Failed |\.waiting\.message$/;
export const HOOK_FAILURE =
  /: (its command (exited with \d+|could not be run)|its request got no response|it did not end in time|tcpSocket lifecycle hooks are not supported; .*)$/;

/** The request that Skiff sends in place of one of the peer's. */
function asSkiffSends(request: string): string {
  return request.replace(/\|Referer: [^|]*/, '').replace(/(?<= served GET ).*?(?= HTTP\/)/, (target) => {
    const url = new URL(`http://pod${Buffer.from(target, 'latin1')}`);
    return url.pathname + url.search;
  });
}

/** A hook's request, without the headers that only say how to transfer the response. */
const withoutTransfer = (request: string) =>
  request.includes('User-Agent: kube-probe')
    ? request
    : request.replace(/\|(Accept-Encoding: gzip|Connection: close)/g, '');

const fileName = (fact: string) => /^inside \S+ file .*\/([^/]+)$/.exec(fact)?.[1] ?? '';

/** Whether the pod has given this cause for the end of its sandbox, or may give it in a later step. */
function endsSandbox(cause: string, { pod, skiff, steps, allSteps }: Context): boolean {
  if (cause === 'the pod is being deleted') return allSteps.some((step) => step.do === 'delete');
  if (cause.startsWith('DeadlineExceeded: '))
    return JSON.stringify([pod.spec, allSteps]).includes('"activeDeadlineSeconds"');
  const isOver = steps.length === allSteps.length || fits(skiff['status.phase'], /^(Succeeded|Failed)$/);
  return (isOver ? [skiff['status.phase']] : ['Succeeded', 'Failed']).some(
    (phase) =>
      fits(phase, /^(Succeeded|Failed)$/) &&
      [`the pod's phase is ${phase}`, 'no container is left to run'].includes(cause),
  );
}

/** Those that a user can observe are also in ../differences.md. */
export const deliberate: readonly KnownDifference[] = [
  {
    reason: 'Some errors are worded differently, or add a remedy',
    matches: either(
      reworded(
        START_ERROR,
        /stat \S+ no such file or directory$/,
        /failed to create subPath directory for volumeMount .*/,
      ),
      reworded(START_ERROR, /prepare subPath/, /create subPath directory/),
      reworded(
        /^event Warning FailedMount /,
        /(?<= : )((mkdir|open) .*(ROOT\/pods|\/host-paths\/).*|invalid path: must be relative path: \.$)/,
        /(?<= : )(E[A-Z]+: .*(ROOT\/pods|\/host-paths\/).*|invalid path: must be relative path: \.$)/,
      ),
      reworded(/^event Warning FailedMount /, /(?<= : medium HugePages).*/, / needs a request for hugepages-.*/),
      // Kubernetes replaces the container's ID with its name.
      reworded(START_ERROR, /\/k8s\.io\/[\w-]+\/rootfs/, /\/k8s\.io\/ID\/rootfs/),
      reworded(/^event Normal Killing \S+ Init container/, /$/, /, will be restarted$/),
      reworded(/^event Warning Unhealthy /, /strconv\.Atoi: .*/, /couldn't find port: .*/),
      reworded(
        /^event Warning (AppArmor|SupplementalGroupsPolicyNotSupported|SysctlForbidden) |^status\.message$/,
        /( in this node)?$/,
        /( on this node)?; .*(AppArmor|profile|containerd 2\.0|--allowed-unsafe-sysctls).*$/,
      ),
    ),
  },
  {
    reason:
      'A request has no dot segments, an escaped query and no Referer, and that of a hook asks for neither compression nor an open connection',
    matches: ({ fact, peer }, context) => {
      const isPair = (theirs: string, ours: string) => withoutTransfer(asSkiffSends(theirs)) === withoutTransfer(ours);
      if (!/^inside \S+ served /.test(fact)) return false;
      return peer
        ? Object.keys(context.skiff).some((ours) => isPair(fact, ours))
        : Object.keys(context.peer).some((theirs) => isPair(theirs, fact));
    },
  },
  {
    reason: 'Mount points inside read-only volumes are made by Skiff, in a view of the volume if need be',
    matches: either(
      ({ fact, peer }, context) => {
        const [, volume, missing = ''] =
          /^event Warning MountPointMissing \S+ The read-only volume at (.+) has no mount point for (.+?)\. The /.exec(
            fact,
          ) ?? [];
        return (
          !peer &&
          !!volume &&
          !!mountAt(volume, fact, context) &&
          missing.split(', ').every((path) => isMountPoint(basename(path), context))
        );
      },
      derived(/^inside \S+ file /, (mode, context, fact) =>
        isMountPoint(fileName(fact), context) ? mode.replace(/^(drwxr-.r-)t/, '$1x') : undefined,
      ),
      ({ fact, peer, skiff = '' }, context) => {
        const [, instance, kind = 'request', path = ''] =
          /^\w+ (\S+#\d+)(?: (mount|file) |\.config\.mounts\[)([^\]]+)/.exec(fact) ?? [];
        const isInView = Object.entries(context.skiff).some(([other, source]) => {
          const top =
            source.endsWith('.view/tree') &&
            other.startsWith(`CreateContainer ${instance}.`) &&
            /\[(.*)\]/.exec(other)?.[1];
          return (
            top &&
            `${path}/`.replace(/^\/var(?=\/run\/)/, '').startsWith(`${resolve(top).replace(/^\/var(?=\/run)/, '')}/`)
          );
        });
        if (!isInView) return false;
        // The view is a read-only tree of mount points, with a mount for each entry of the volume.
        if (kind === 'mount') return /^\w+ ro,/.test(skiff);
        if (kind === 'file') return skiff.startsWith('d') && (peer ?? 'd').startsWith('d');
        return fact.endsWith('.hostPath')
          ? /^ROOT\/pods\/UID\/.*\.view\//.test(skiff)
          : !peer && /^(true|PROPAGATION_PRIVATE)$/.test(skiff);
      },
    ),
  },
  {
    reason: 'recursiveReadOnly: IfPossible takes effect with containerd 1.x too, which does not report that feature',
    matches: ({ fact, peer, skiff = '' }, { pod }) => {
      const name = /^status\.\w+\[([^\]]+)\]\.volumeMounts$/.exec(fact)?.[1];
      const mounts = allContainers(pod).find((one) => one.name === name)?.volumeMounts;
      if (!mounts) return false;
      const asOnPeer = listOf(skiff).map((status, i) =>
        isJsonObject(status) && status.recursiveReadOnly === 'Enabled' && mounts[i]?.recursiveReadOnly === 'IfPossible'
          ? { ...status, recursiveReadOnly: 'Disabled' }
          : status,
      );
      return JSON.stringify(asOnPeer) === peer;
    },
  },
  {
    reason: 'Pods do not get the annotations kubernetes.io/config.seen and config.source',
    matches: either(
      onlyPeer(/\.annotations\.kubernetes\.io\/config\.(seen|source)$/),
      derived(/^inside \S+ content /, (text) =>
        text
          .split('\n')
          .filter((line) => !/^kubernetes\.io\/config\.(seen|source)=/.test(line))
          .join('\n'),
      ),
    ),
  },
  {
    reason: 'Events have the wording of Kubernetes 1.36',
    matches: either(
      reworded(/^event Normal Created /, /Created container: \S+$/, /Container created$/),
      reworded(/^event Normal Started /, /Started container \S+$/, /Container started$/),
      (difference, context) =>
        isResized(context) && onlySkiff(/^event Normal ResizeStarted pod: Pod resize started: \{/)(difference, context),
      reworded(/^event Normal ResizeCompleted /, /$/, /,"generation":\d+/),
      reworded(/^event Normal Pulled /, /$/, / and can be accessed by the pod$/),
    ),
  },
  {
    reason: 'Events say why a sandbox ends',
    matches: either(
      ({ fact, peer }, context) => {
        const cause = /^event Normal StoppingSandbox pod: Stopping pod sandbox: (.*)/.exec(fact)?.[1];
        return !peer && !!cause && endsSandbox(cause, context);
      },
      (difference, context) =>
        context.allSteps.some((step) => step.do === 'kill the sandbox') &&
        either(
          onlySkiff(/^event Warning SandboxLost pod: Pod sandbox lost: the container runtime reports it as not ready$/),
          onlyPeer(/^event Normal SandboxChanged /),
        )(difference, context) &&
        has(context.skiff, /^event Warning SandboxLost /),
    ),
  },
  {
    reason: "A hook's event says how it failed, and a postStart hook's output is the termination message",
    matches: either(
      reworded(/^event Warning FailedP(reStop|ostStart)Hook /, /$/, HOOK_FAILURE),
      ({ fact, skiff = '' }, context) =>
        /\.(terminated|crashLoop)\.message$/.test(fact) &&
        `event Warning FailedPostStartHook ${nameIn(fact)}: PostStartHook failed` in context.peer &&
        skiff.startsWith(
          `Exec lifecycle hook ([${containerOf(fact, context)?.lifecycle?.postStart?.exec?.command?.join(' ')}])`,
        ),
    ),
  },
  {
    reason: 'A missing pull secret is reported only if the image must be pulled',
    when: ({ skiff }) => !has(skiff, /^event Normal Pulling/),
    matches: onlyPeer(/^event Warning FailedToRetrieveImagePullSecret /),
  },
  {
    reason: 'Fields without effect get a warning',
    matches: ({ fact, peer }, { pod }) => {
      const field = /^event Warning \w+NotApplied pod: (seLinux|windows)Options .*have no effect/.exec(fact)?.[1];
      return !peer && !!field && JSON.stringify(pod.spec).includes(`"${field}`);
    },
  },
  {
    reason: 'An empty projected source gets a warning',
    when: ({ pod }) =>
      !!pod.spec.volumes?.some(({ projected }) => projected?.sources?.some((one) => Object.keys(one).length === 0)),
    matches: onlySkiff(/^event Warning ProjectedSourceEmpty pod: an empty source of the projected volume /),
  },
  {
    reason: 'A container that could not start has no start time, instead of 1970',
    matches: ({ fact, skiff }, { peer }) =>
      skiff === undefined && peer[fact.replace(/startedAt$/, 'reason')] === 'StartError' && fact.endsWith('startedAt'),
  },
  {
    reason: 'The kubelets leave different empty directories behind as mount points',
    matches: ({ fact, peer, skiff }, context) =>
      !(peer && skiff) && `${peer ?? skiff}`.startsWith('d') && isMountPoint(fileName(fact), context),
  },
];
