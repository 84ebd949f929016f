// Causes that programs commonly name in their last lines.

import type { Container, Pod } from '../../../kube/api/core/v1.gen.ts';
import type { Cause } from '../model/cause.ts';
import type { Cluster } from '../model/cluster.ts';
import { type Fix, Input } from '../model/command.ts';
import { loosens, losesData, type Risk, SAFE, takesOver } from '../model/risk.ts';
import { closest, listed, similarName } from '../model/text.ts';
import { DATA_PATTERNS, innodbCorruption } from './data-causes.ts';
import { type Pattern, type Subject, secretNewline, serviceLink, unexpandedVariable } from './environment.ts';
import { isScratchPath } from './pod-data.ts';
import { configurationError, PROGRAM_PATTERNS } from './program-causes.ts';
import { correctCommand, fileMountFix, interpreterFix, volumeKeys } from './start.ts';
import { containersOf, Template } from './template-fix.ts';

/**
 * An error of a system call, by its name or in the C library's words. Those end their clause: a sentence that goes on,
 * such as "permission denied for table users", is the program's own and means something else.
 */
const systemError = (texts: string, names: string) => new RegExp(`(?:${texts})(?! ?[a-z])|\\b(?:${names})\\b`, 'i');

const READ_ONLY = systemError('read-only file system', 'EROFS');
const DENIED = systemError(
  'permission denied|operation not permitted|must be writable|does not have the access rights to the directory',
  'EACCES|nio.file.AccessDeniedException',
);
const MISSING = systemError(
  'no such file or directory|no such file',
  'ENOENT|FileNotFound(Error|Exception)|NoSuchFileException|Cannot find module|Unable to access jarfile|JAR manifest missing|Could not open required defaults file',
);

/** Undefined if a Secret's value was hidden in the path, since its first part is another directory. */
function pathIn(line: string): string | undefined {
  const [, path, hidden] =
    /(?:^|[\s'"`(:=])(\/[\w.@+-][\w./@+-]*)(\[hidden\])?/.exec(line.replace(/^\/\S+: /, '')) ?? [];
  return hidden ? undefined : path;
}

/** The path that an error is about, which some programs name in another line. */
function pathOf(line: string, { log }: Subject): string | undefined {
  // Redis quotes the setting above its error.
  const before = log[log.lastIndexOf(line) - 1];
  if (before?.startsWith(">>> '")) return pathIn(line) ?? pathIn(before);
  // MariaDB names a file relative to its data directory, after a warning with the same error and the whole path.
  const [, error] = /'\.\/.*(\(Errcode: \d+)/.exec(line) ?? [];
  return pathIn(line) ?? (error && pathIn(log.find((one) => one.includes(`${error} `)) ?? ''));
}

const directoryOf = (path: string) => path.replace(/\/[^/]*$/, '') || path;

const mountOf = ({ volumeMounts = [] }: Container, path: string) =>
  volumeMounts
    .filter(({ mountPath }) => `${path}/`.startsWith(`${mountPath.replace(/\/$/, '')}/`))
    .sort((a, b) => b.mountPath.length - a.mountPath.length)[0];

/** A user name from a Secret, such as "postgres", is often part of a mountPath, and is hidden there too. */
const maskedMountPath = (line: string, { pod, container, template }: Subject) =>
  container.volumeMounts
    ?.map(({ mountPath }) => mountPath)
    .find((path) => {
      const masked = template.cluster.output(pod, path);
      return masked && masked !== path && line.includes(masked);
    });

function scratchVolume({ container, template }: Subject, line: string, path: string): Fix {
  const mountPath = /mkdir|create directory/.test(line) ? path : directoryOf(path);
  if (/^\/(etc|bin|sbin|lib|usr|usr\/\w+)$/.test(mountPath))
    return template.byHand(`Write to another directory, with an emptyDir volume there.`);
  const name = `writable${mountPath.toLowerCase().replace(/[^a-z0-9]+/g, '-')}`.slice(0, 60).replace(/-$/, '');
  const scratch = (text: string, risk: Risk) =>
    template.changeContainer(text, container.name, { volumeMounts: [{ name, mountPath }] }, risk, {
      volumes: [{ name, emptyDir: {} }],
    });
  if (isScratchPath(mountPath))
    return scratch(
      `Mount an emptyDir volume at ${mountPath}. It hides the image's files there, and lasts as long as the pod.`,
      SAFE,
    );
  const claimed = container.volumeMounts?.find((mount) =>
    template.spec.volumes?.every((one) => one.name !== mount.name || one.persistentVolumeClaim),
  );
  if (claimed)
    return template.byHand(
      `Volume ${claimed.name} is mounted at ${claimed.mountPath}. If it is meant for these files, mount it at ${mountPath}; otherwise add a volume there.`,
    );
  return scratch(
    `Mount a volume at ${mountPath}: a claim for data, or an emptyDir for files that may be lost.`,
    losesData(`With an emptyDir the pod looks healthy, but all that it stores in ${mountPath} ends with it.`),
  );
}

const readOnly: Pattern = (line, subject) => {
  const { container, template } = subject;
  if (!READ_ONLY.test(line)) return undefined;
  const path = pathOf(line, subject);
  if (!path)
    return [
      'ReadOnlyFilesystem',
      `Container ${container.name} writes to a read-only file system.`,
      template.byHand('Mount a volume where it writes: a claim for data, or an emptyDir for files that may be lost.'),
    ];
  const mount = mountOf(container, path);
  const writes = `Container ${container.name} writes to ${path}`;
  const why = container.securityContext?.readOnlyRootFilesystem
    ? 'and has readOnlyRootFilesystem'
    : 'which is read-only';
  if (!mount) return ['ReadOnlyFilesystem', `${writes}, ${why}.`, scratchVolume(subject, line, path)];
  const volume = template.spec.volumes?.find(({ name }) => name === mount.name);
  const isConfig = volume?.configMap ?? volume?.secret ?? volume?.projected ?? volume?.downwardAPI;
  const fix =
    mount.readOnly && !isConfig
      ? template.changeContainer(
          'Mount it writable.',
          container.name,
          {
            volumeMounts: [{ mountPath: mount.mountPath, readOnly: false }],
          },
          loosens(`The container can then change and delete the files of volume ${mount.name}.`),
        )
      : template.byHand('Write elsewhere, or copy its files to an emptyDir volume in an init container.');
  return ['ReadOnlyFilesystem', `${writes}, in volume ${mount.name}, which is read-only.`, fix];
};

const permission: Pattern = (line, subject) => {
  const { pod, container, template } = subject;
  if (!DENIED.test(line)) return undefined;
  // Python has the call only in the source line above its error.
  const call = line.startsWith('PermissionError') ? subject.log[subject.log.lastIndexOf(line) - 1] : undefined;
  if ((/\b(bind|listen)/i.test(line) || call?.includes('.bind(')) && !pathIn(line) && !/unix/i.test(line)) {
    const sysctls = [
      ...(template.spec.securityContext?.sysctls ?? []).filter(({ name }) => !name.endsWith('port_start')),
      { name: 'net.ipv4.ip_unprivileged_port_start', value: '0' },
    ];
    const text = 'Use a port from 1024 up';
    const fix = pod.spec.hostNetwork
      ? template.byHand(`${text}.`)
      : template.change(
          `${text}, or allow low ports inside the pod.`,
          { securityContext: { sysctls } },
          loosens('Every process of the pod may then listen on any port.'),
        );
    return ['PrivilegedPort', `Container ${container.name} may not listen on a port below 1024.`, fix];
  }
  const path = pathOf(line, subject) ?? maskedMountPath(line, subject);
  const user = container.securityContext?.runAsUser ?? pod.spec.securityContext?.runAsUser;
  const cause = `Container ${container.name}${user === undefined ? '' : `, as user ${user},`} has no permission for ${path ?? 'an operation'}.`;
  if (!path && !/not permitted/i.test(line))
    return [
      'PermissionDenied',
      cause,
      template.byHand('Set an fsGroup if the file is in a volume, or run as its owner.'),
    ];
  if (!path || /not permitted/i.test(line))
    return [
      'PermissionDenied',
      cause,
      template.byHand('Add the capability that it needs to its securityContext, or run it as another user.'),
    ];
  const mount = mountOf(container, path);
  const volume = pod.spec.volumes?.find(({ name }) => name === mount?.name);
  if (volume && !volume.hostPath && pod.spec.securityContext?.fsGroup === undefined)
    return [
      'PermissionDenied',
      cause,
      template.change(
        `Set an fsGroup, which opens volume ${volume.name} to the pod.`,
        {
          securityContext: { fsGroup: user || 1000 },
        },
        volume.persistentVolumeClaim
          ? takesOver(
              'Every file in the volume gets that group and becomes writable by it, also for other users of the claim.',
            )
          : SAFE,
      ),
    ];
  const writes = /creat|mkdir|writ|touch/i.test(line) && !mount;
  return [
    'PermissionDenied',
    cause,
    writes
      ? scratchVolume(subject, line, path)
      : template.byHand('Change the owner or mode of the file, or run as its owner.'),
  ];
};

const VARIABLE = [
  /\b([A-Z][A-Z0-9_]+): (?:parameter (?:null or )?not set|unbound variable)/,
  /KeyError: '([A-Z][A-Z0-9_]+)'/,
  /(?<![\w/.])([A-Z][A-Z0-9]*_[A-Z0-9_]+)\b['"]?:? (?:env(?:ironment)? var(?:iable)? )?(?:is |was )?(?:not set|not defined|not specified|unset|required|missing|must be (?:set|provided|defined))/,
  /(?:[Mm]issing|[Rr]equired|must specify|need to specify|[Pp]lease set)[\w ]{0,40}?:? ['"$]?([A-Z][A-Z0-9]*_[A-Z0-9_]+)\b/,
];

const variable: Pattern = (line, { container: { name, env = [] }, template, log }) => {
  // Any dictionary raises a KeyError.
  const frame = lastFrame(log);
  if (line.includes('KeyError') && frame && !/<frozen os>|\/os\.py"/.test(frame)) return undefined;
  const wanted = VARIABLE.map((pattern) => pattern.exec(line)?.[1]).find(Boolean);
  if (!wanted || env.some((one) => one.name === wanted && (one.value || one.valueFrom))) return undefined;
  const similar = closest(
    wanted,
    env.map((one) => one.name),
  );
  const hint = similar ? ` ${similarName('Its variable', similar)}.` : '';
  const value = new Input('VALUE', `the value of ${wanted}`);
  const fix = template.changeContainer(
    `Set it. A password belongs in a Secret.${hint}`,
    name,
    { env: [{ name: wanted, value }] },
    SAFE,
  );
  return [
    'MissingEnvironmentVariable',
    `Container ${name} needs the environment variable ${wanted}, which is not set.`,
    fix,
  ];
};

const missingFile: Pattern = (line, subject) => {
  const { container, template } = subject;
  if (!MISSING.test(line)) return undefined;
  // Connecting to a socket and starting a program fail with the same error as opening a file.
  if (/permission denied|read-only|\bconnect|\bspawn/i.test(line)) return undefined;
  const path = pathOf(line, subject);
  if (!path) {
    const [, relative] = /(?:No such file or directory:|, open) '([\w.][\w./-]*)'/.exec(line) ?? [];
    const fix = template.rollBackOr(template.byHand('Correct the path or the workingDir, or mount the file there.'));
    return relative
      ? [
          'FileNotFound',
          `Container ${container.name} needs the file ${relative}, which is not in its working directory.`,
          fix,
        ]
      : undefined;
  }
  if (/mkdir|can(no|')t create|could not create/i.test(line))
    return [
      'FileNotFound',
      `Container ${container.name} cannot create ${path}, because the directory above it does not exist.`,
      template.rollBackOr(template.byHand('Correct the path, create the directory first, or mount a volume there.')),
    ];
  const mount = mountOf(container, path);
  if (!mount && path.includes('/secrets/kubernetes.io/serviceaccount')) {
    const fix = template.change(
      'Mount the token.',
      { automountServiceAccountToken: true },
      loosens('Every container of the pod gets the rights of its ServiceAccount.'),
    );
    return [
      'TokenNotMounted',
      `Container ${container.name} needs its ServiceAccount's token, and automountServiceAccountToken is off.`,
      fix,
    ];
  }
  const volume = template.spec.volumes?.find(({ name }) => name === mount?.name);
  const [kind, source] = volume?.secret
    ? (['Secret', volume.secret.secretName] as const)
    : (['ConfigMap', volume?.configMap?.name] as const);
  const cause = `Container ${container.name} needs the file ${path}, which`;
  if (!mount) {
    const unmounted = template.spec.volumes?.filter(
      ({ name }) =>
        !containersOf(template.spec).some(({ volumeMounts }) => volumeMounts?.some((one) => one.name === name)),
    );
    const [only] = unmounted?.length === 1 ? unmounted : [];
    if (!only)
      return [
        'FileNotFound',
        `${cause} is neither in its image nor in a volume.`,
        template.rollBackOr(template.byHand('Correct the path, or mount the file there.')),
      ];
    const fix = template.changeContainer(
      'Mount it.',
      container.name,
      {
        volumeMounts: [{ name: only.name, mountPath: directoryOf(path) }],
      },
      only.configMap
        ? SAFE
        : takesOver(`The container gets what volume ${only.name} holds, which may be meant for something else.`),
    );
    return ['FileNotFound', `${cause} is missing; volume ${only.name} is declared but not mounted.`, fix];
  }
  const keys = source ? template.cluster.source.keys(kind, template.ref.namespace, source) : undefined;
  const file = path.slice(mount.mountPath.replace(/\/$/, '').length + 1);
  const key = kind === 'ConfigMap' && keys?.length === 1 ? keys[0] : undefined;
  const items = keys?.map((one) => ({ key: one, path: one === key ? file : one }));
  const fix =
    key && file
      ? template.change(
          `Mount the key ${key} under that name.`,
          {
            volumes: [{ name: mount.name, [kind === 'Secret' ? 'secret' : 'configMap']: { items } }],
          },
          SAFE,
        )
      : template.byHand(
          'Put the file into the volume. If the image has it, mount the volume elsewhere or with a subPath.',
        );
  return [
    'FileNotFound',
    `${cause} is not in volume ${mount.name}${keys ? ` (${kind} ${source} has: ${listed(keys)})` : ''}. The volume hides the image's files in ${mount.mountPath}.`,
    fix,
  ];
};

/** For a subPath that is no key of its ConfigMap or Secret, the kubelet mounts an empty directory. */
const wrongSubPath: Pattern = (line, { container, template }) => {
  const mounts = /is a directory|EISDIR/i.test(line) ? (container.volumeMounts ?? []) : [];
  const mount = mounts.find(({ name, subPath }) => subPath && volumeKeys(template, name)?.includes(subPath) === false);
  if (!mount) return undefined;
  const cause = `The subPath ${mount.subPath} is no file of volume ${mount.name}, so ${mount.mountPath} is an empty directory.`;
  return ['InvalidMount', cause, fileMountFix(template, container.name, mount)];
};

const lastFrame = (log: readonly string[]) => log.findLast((one) => /^\s+File "/.test(one));

const missingCommand: Pattern = (line, { container, template, log }) => {
  const [, program] =
    /\bspawn(?:Sync)? (\S+) ENOENT/.exec(line) ??
    /Cannot run program "([^"]+)": error=2,/.exec(line) ??
    (lastFrame(log)?.includes('_execute_child') ? /^FileNotFoundError: .*: '(.+)'$/.exec(line) : null) ??
    /\b(?:sh|bash)(?:: line \d+|: \d+)?: (?:exec: )?(?:line \d+: )?([\w./+-]+): (?:command )?not found$/.exec(line) ??
    [];
  return program
    ? [
        'CommandNotFound',
        `The command ${program} does not exist in container ${container.name}.`,
        correctCommand(template, container.name),
      ]
    : undefined;
};

const badInterpreter: Pattern = (line, { container, template }) =>
  /bad interpreter|\$'\\r'|env: .{0,100}(\\r|\r)['\u2019]?: No such file/.test(line)
    ? [
        'InterpreterNotFound',
        `A script in container ${container.name} has Windows line endings (CRLF), or its "#!" line names a program that the image lacks.`,
        interpreterFix(template, container, pathIn(` ${line}`) ?? ''),
      ]
    : undefined;

const PATTERNS: readonly Pattern[] = [
  serviceLink,
  unexpandedVariable,
  secretNewline,
  badInterpreter,
  ...PROGRAM_PATTERNS,
  ...DATA_PATTERNS,
  wrongSubPath,
  readOnly,
  permission,
  variable,
  missingCommand,
  missingFile,
];

/** What programs also say as the mere consequence of another error. They count only if no line has a precise cause. */
const VAGUE_PATTERNS: readonly Pattern[] = [innodbCorruption, configurationError];

/** Some patterns take quadratic time. */
const MAX_LINE = 4096;

/** Only the `words` of the log, latest first, may be the cause. */
export function logCause(
  pod: Pod,
  container: Container,
  words: readonly string[],
  log: readonly string[],
  cluster: Cluster,
): Cause | undefined {
  const template = new Template(cluster, pod);
  const lines = words.map((one) => one.slice(0, MAX_LINE));
  for (const patterns of [PATTERNS, VAGUE_PATTERNS])
    for (const line of lines)
      for (const pattern of patterns) {
        const [reason, cause, fix] = pattern(line, { pod, container, template, log }) ?? [];
        if (reason && cause && fix)
          return { reason, layer: 'applications', subject: template.ref, cause, evidence: [`Log: ${line}`], fix };
      }
  return undefined;
}
