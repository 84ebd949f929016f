import { allContainers } from '../../../src/kube/api/helpers/pod-containers.ts';
import { isJsonObject } from '../../../src/kube/schema/json/json.ts';
import { either, equalAfter, has, type KnownDifference, listOf, namedAlike, only } from './rules.ts';

/** Those that a user can observe are also in docs/differences.md. */
export const deliberate: readonly KnownDifference[] = [
  {
    reason: 'A critical pod for which no preemption makes room is rejected for the resource that it lacks',
    diverges: true,
    matches: ({ fact, peer, skiff = '' }, context) =>
      fact === 'status.reason' &&
      peer === 'UnexpectedAdmissionError' &&
      skiff.startsWith('OutOf') &&
      has(context.peer, /no set of running pods found to reclaim/),
  },
  {
    reason: 'Some errors are worded differently, or add a remedy',
    matches: either(
      namedAlike(/^event Warning Failed /, /stat \S+ no such file or directory$|failed to create subPath directory .*/),
      ({ peer = '', skiff = '' }) =>
        /^stat \S+ no such file/.test(peer) && skiff.startsWith('failed to create subPath directory'),
      namedAlike(/^event Warning Failed /, /(prepare subPath|create subPath directory) /),
      equalAfter(/\.waiting\.message$/, (text) => text.replace('prepare subPath', 'create subPath directory')),
      namedAlike(
        /^event Warning FailedMount /,
        /(?<= : )((mkdir|open|E[A-Z]+:) .*(ROOT\/pods|\/host-paths\/).*|invalid path: must be relative path: \.$)/,
      ),
      namedAlike(/^event Warning FailedMount /, /(?<= : medium HugePages).*/),
      // Kubernetes replaces the container's ID with its name.
      namedAlike(/^event Warning Failed /, /(?<=\/k8s\.io\/)[\w-]+(?=\/rootfs)/),
      namedAlike(/^event Normal Killing \S+ Init container/, /, will be restarted$/),
      namedAlike(/^event Warning Unhealthy /, /strconv\.Atoi: .*|couldn't find port: .*/),
      namedAlike(
        /^event Warning (AppArmor|SupplementalGroupsPolicyNotSupported|SysctlForbidden) /,
        /( [io]n this node)?(; .*)?$/,
      ),
      equalAfter(/^status\.message$/, (text) => text.replace(/( [io]n this node)?(; .*)?$/, '')),
    ),
  },
  {
    reason:
      'A request has no Referer after a redirect, and that of a hook asks for neither compression nor an open connection',
    matches: namedAlike(
      /^inside \S+ served /,
      /\|Referer: [^|]*|\|(Accept-Encoding: gzip|Connection: close)(?=.*kube-lifecycle)|\|(Accept-Encoding: gzip|Connection: close)(?!.*User-Agent: kube-probe)/g,
    ),
  },
  {
    reason: 'Mount points inside read-only volumes are made by Skiff, in a view of the volume if need be',
    matches: ({ fact, peer = '', skiff = '' }, context) => {
      if (fact.startsWith('event Warning MountPointMissing ')) return true;
      if (/^inside \S+ file /.test(fact) && /^drwxr-.r-t/.test(peer) && /^drwxr-.r-x/.test(skiff)) return true;
      const instance = /^(?:inside|CreateContainer) (\S+?#\d+)(?: (?:mount|file|content) |\.config\.mounts)/.exec(
        fact,
      )?.[1];
      return instance !== undefined && has(context.skiff, new RegExp(`^CreateContainer ${instance}.*\\.view/tree$`));
    },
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
      only('peer', /\.annotations\.kubernetes\.io\/config\.(seen|source)$/),
      equalAfter(/^inside \S+ content /, (text) =>
        text.replace(/^kubernetes\.io\/config\.(seen|source)=.*\n?/gm, '').trimEnd(),
      ),
    ),
  },
  {
    reason: 'Events have the wording of Kubernetes 1.36',
    matches: either(
      namedAlike(/^event Normal (Created|Started) /, /: .*/),
      only('skiff', /^event Normal ResizeStarted /),
      namedAlike(/^event Normal ResizeCompleted /, /,"generation":\d+/),
      namedAlike(/^event Normal Pulled /, / and can be accessed by the pod$/),
    ),
  },
  {
    reason: 'Events say why a sandbox ends',
    matches: either(
      only('skiff', /^event \w+ (StoppingSandbox|SandboxLost) /),
      ({ fact }, { skiff }) =>
        fact.startsWith('event Normal SandboxChanged ') && has(skiff, /^event Warning SandboxLost /),
    ),
  },
  {
    reason: "A hook's event says how it failed, and a postStart hook's output is the termination message",
    matches: either(
      namedAlike(/^event Warning FailedP(reStop|ostStart)Hook /, /(?<=Hook failed): .*/),
      ({ fact, skiff = '' }) => fact.endsWith('.message') && skiff.startsWith('Exec lifecycle hook'),
    ),
  },
  {
    reason: 'A missing pull secret is reported only if the image must be pulled',
    matches: (difference, context) =>
      only('peer', /^event Warning FailedToRetrieveImagePullSecret /)(difference, context) &&
      !has(context.skiff, /^event Normal Pulling/),
  },
  {
    reason: 'A pod that asks for what the node cannot enforce is refused, or gets a warning',
    diverges: true,
    matches: ({ fact, skiff = '' }) =>
      fact === 'status.reason' && /^(SELinux|EmptyDirMedium|UserNamespaces|RecursiveReadOnly)NotSupported$/.test(skiff),
  },
  {
    reason: 'Of two reasons to reject a pod, Skiff names first what the node cannot enforce',
    diverges: true,
    matches: ({ fact, peer = '', skiff = '' }) =>
      fact === 'status.reason' &&
      /^(OutOf|NodeAffinity|PodOS)/.test(peer) &&
      /^(AppArmor|SupplementalGroupsPolicyNotSupported)$/.test(skiff),
  },
  {
    reason: "A pod's AppArmor profile needs no AppArmor if every container overrides it with Unconfined",
    diverges: true,
    matches: ({ fact, peer }, { pod }) =>
      fact === 'status.reason' &&
      peer === 'AppArmor' &&
      allContainers(pod).every(({ securityContext }) => securityContext?.appArmorProfile?.type === 'Unconfined'),
  },
  {
    reason: 'Fields without effect get a warning',
    matches: only('skiff', /^event Warning (SELinuxNotApplied|WindowsOptionsNotApplied) /),
  },
  {
    reason: 'A pod with runAsGroup and no runAsUser starts, where containerd 1.6 refuses the sandbox of Kubernetes',
    diverges: true,
    matches: only('peer', /^event Warning FailedCreatePodSandBox .* is specified without user$/),
  },
  {
    reason:
      'Binary data of a Secret is refused for one variable and skipped by envFrom. Kubernetes 1.34 refuses both, and 1.36 changes it',
    diverges: true,
    matches: only('skiff', /^event Warning .*: a variable cannot hold binary data/),
  },
  {
    reason: 'A container that could not start has no start time, instead of 1970',
    matches: ({ fact, skiff }, { peer }) =>
      skiff === undefined && peer[fact.replace(/startedAt$/, 'reason')] === 'StartError' && fact.endsWith('startedAt'),
  },
  {
    reason: "A probe's path loses its dot segments, and its query is escaped",
    matches: (_, { pod }) =>
      /^inside \S+ served /.test(_.fact) &&
      allContainers(pod).some((container) => /"path":"[^"]*(\/\.\.\/|\?[^"]* )/.test(JSON.stringify(container))),
  },
  {
    reason:
      'A projected source that is empty, as after the server has dropped a newer field, keeps the pod from starting',
    diverges: true,
    matches: only('skiff', /^event Warning FailedMount .*a projected source is empty or unsupported/),
  },
  {
    reason: 'A volume is mounted inside a read-only one that lacks the mount point, where Kubernetes fails',
    diverges: true,
    matches: only(
      'peer',
      /^event Warning Failed .*OCI runtime create failed: .*mount.* to .*(No such file|Not a directory|[Rr]ead-only file system)/,
    ),
  },
  {
    reason: 'A subPathExpr that expands to the whole volume is refused',
    diverges: true,
    matches: only('skiff', /^event Warning Failed .*, which is the whole volume/),
  },
  {
    reason: 'The kubelets leave different empty directories behind as mount points',
    matches: ({ fact, peer, skiff }, { pod }) => {
      const name = /^inside \S+ file .*\/([^/]+)$/.exec(fact)?.[1] ?? '';
      const parts = allContainers(pod).flatMap(({ volumeMounts = [] }) =>
        volumeMounts.flatMap(({ mountPath, subPath = '' }) =>
          `${mountPath}/${subPath}`.split('/').filter(Boolean).slice(1),
        ),
      );
      return (peer === undefined || skiff === undefined) && `${peer ?? skiff}`.startsWith('d') && parts.includes(name);
    },
  },
];
