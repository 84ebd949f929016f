// Builds an image with buildah and loads it into the nodes.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { fullImageName } from '../../kubelet/oci/image-name.ts';
import { findInstallation } from '../../supervisor/installation.ts';
import { readTextFile } from '../../utils/fs/text-file.ts';
import { jsonParse } from '../../utils/json-parse.ts';
import { findProgram } from '../../utils/process/find-program.ts';
import { isOlderThan, minimumVersions, versionIn } from '../../utils/process/program-versions.ts';
import { run } from '../../utils/process/run.ts';
import { exportImages } from '../nodes/image-sync.ts';
import { registriesConf, registryFlagsOf } from './build-registries.ts';
import type { ClusterImage, ClusterImages } from './images.ts';

export interface BuildRequest {
  /** An absolute path or a URL. */
  readonly context: string;
  /** Relative to the context. */
  readonly dockerfile?: string;
  readonly dockerfileInline?: string;
  readonly target?: string;
  readonly args: ReadonlyMap<string, string>;
  readonly labels?: ReadonlyMap<string, string>;
  readonly noCache?: boolean;
  readonly pull?: boolean;
  readonly network?: 'host' | 'none';
  /** Named contexts: absolute paths or URLs. */
  readonly contexts?: ReadonlyMap<string, string>;
  readonly secrets?: ReadonlyMap<string, Buffer>;
  readonly extraHosts?: readonly { readonly host: string; readonly ip: string }[];
  readonly shmSize?: number;
}

const SYSTEM_REGISTRIES = '/etc/containers/registries.conf';
/** Variables that would change what buildah itself does. */
const BUILDAH_VARIABLES =
  /^(_|LD_|GO|BUILDAH_|CONTAINERS?_|STORAGE_|REGISTR|XDG_|SSL_|DOCKER_|(PATH|HOME|TMPDIR)$)|_proxy$/i;

/** Any user can read a command line, so values go through the environment where they can. */
export function passBuildArgs(args: BuildRequest['args']): { flags: string[]; env: Record<string, string> } {
  const hidden = new Map([...args].filter(([name]) => !BUILDAH_VARIABLES.test(name)));
  const flags = [...args].map(([name, value]) => `--build-arg=${hidden.has(name) ? name : `${name}=${value}`}`);
  return { flags, env: Object.fromEntries(hidden) };
}

const BUILDAH_DEFAULT_LIMIT = 1_048_576;

/** buildah raises these limits for RUN, which fails without CAP_SYS_RESOURCE. `limits` is the text of /proc/self/limits. */
export function ulimitFlags(limits: string): string[] {
  return Object.entries({ nofile: 'open files', nproc: 'processes' }).flatMap(([name, title]) => {
    const hard = Number(new RegExp(`^Max ${title} +\\S+ +(\\d+)`, 'm').exec(limits)?.[1]);
    return hard < BUILDAH_DEFAULT_LIMIT ? `--ulimit=${name}=${hard}:${hard}` : [];
  });
}

/** The image on the nodes that a pod's image reference `name` resolves to. */
export function findImage(images: readonly ClusterImage[], name: string): ClusterImage | undefined {
  const qualified = qualify(name);
  return images.find(({ repoTags }) => qualified !== undefined && repoTags.includes(qualified));
}

/** An image's ID is the digest of its configuration. CRI returns only the OCI fields, which lack HEALTHCHECK. */
export async function imageConfiguration({ containerd }: ClusterPaths, { id }: ClusterImage): Promise<unknown> {
  return jsonParse(await run('ctr', ['--address', containerd.socket, '--namespace', 'k8s.io', 'content', 'get', id]));
}

function qualify(name: string): string | undefined {
  try {
    return fullImageName(name);
  } catch {
    return undefined;
  }
}

/** The words of a Dockerfile that may name base images, with the ARG values that are known before its first stage. */
export function baseImages(dockerfile: string, args: BuildRequest['args']): string[] {
  const defaults = new Map(
    [...dockerfile.matchAll(/^[ \t]*ARG[ \t]+(\w+)=["']?([^\s"']*)/gim)]
      .map(([, name, value]) => [name, value] as const)
      .reverse(),
  );
  const references = dockerfile.matchAll(/^[ \t]*FROM[ \t]+(?:--\S+[ \t]+)*(\S+)|--from=(\S+)/gim);
  const expand = (word: string) =>
    word.replace(/\$\{?(\w+)\}?/g, (_, name) => args.get(name) ?? defaults.get(name) ?? '');
  return [...new Set([...references].map(([, base, copied]) => expand(base ?? copied ?? '')))];
}

export async function buildImage(
  paths: ClusterPaths,
  images: ClusterImages,
  name: string,
  request: BuildRequest,
): Promise<void> {
  const tag = qualify(name);
  if (tag === undefined || tag.includes('@'))
    throw new Error(`cannot build "${name}": expected NAME[:TAG] in lower case`);
  const dockerfile = localDockerfile(request);
  const buildArgs = passBuildArgs(request.args);
  const buildah = buildahIn(paths, name, buildArgs.env);
  const versionFlags = flagsForVersion(await run('buildah', ['--version']), request);
  const scratch = mkdtempSync(join(tmpdir(), 'skiff-build-'));
  try {
    const [idFile, archive, conf, inline] = [
      join(scratch, 'id'),
      join(scratch, 'image.tar'),
      join(scratch, 'registries.conf'),
      join(scratch, 'Dockerfile'),
    ];
    const text = request.dockerfileInline ?? (dockerfile ? readTextFile(dockerfile, 'Dockerfile') : '');
    const bases = baseImages(text, request.args).flatMap((base) => qualify(base) ?? []);
    const registries = registryFlagsOf(findInstallation(paths)?.launches.agent?.args ?? []);
    const system = existsSync(SYSTEM_REGISTRIES) ? readFileSync(SYSTEM_REGISTRIES, 'utf8') : '';
    writeFileSync(conf, registriesConf(system, registries, bases));
    if (request.dockerfileInline !== undefined) writeFileSync(inline, request.dockerfileInline);
    const file = request.dockerfileInline === undefined ? (dockerfile ?? request.dockerfile) : inline;

    // Loaded images may exist in no registry, so buildah gets them from the node.
    const loaded = (await images.list()).filter((image) => image.loaded);
    for (const qualified of bases) {
      const id = findImage(loaded, qualified)?.id.replace('sha256:', '');
      if (!id) continue;
      // Tagging succeeds if the cache has the image already.
      if (
        await buildah(['tag', id, qualified], 'ignore', 'ignore').then(
          () => true,
          () => false,
        )
      )
        continue;
      await pipeline((await exportImages(paths.containerd.socket, [qualified]))(), createWriteStream(archive));
      await buildah(['pull', '--quiet', `docker-archive:${archive}`], 'ignore');
    }

    const secrets = [...(request.secrets ?? [])].map(([id, data], i) => {
      writeFileSync(join(scratch, `secret-${i}`), data, { mode: 0o600 });
      return `--secret=id=${id},src=${join(scratch, `secret-${i}`)}`;
    });
    const pairs = (flag: string, values: BuildRequest['labels']) =>
      [...(values ?? [])].map(([key, value]) => `${flag}=${key}=${value}`);
    await buildah([
      // buildah 1.28 ignores drop-ins in --registries-conf-dir.
      `--registries-conf=${conf}`,
      'build',
      '--layers',
      // The runtime that pods use. buildah prefers crun, which refuses hosts with both cgroup versions.
      '--runtime=runc',
      // The OCI format would drop SHELL and ONBUILD.
      '--format=docker',
      // A private network would leave a bridge and firewall rules on the host.
      `--network=${request.network ?? 'host'}`,
      `--iidfile=${idFile}`,
      `--tag=${tag}`,
      ...(file ? [`--file=${file}`] : []),
      ...(request.target ? [`--target=${request.target}`] : []),
      ...(request.noCache ? ['--no-cache'] : []),
      ...versionFlags,
      ...ulimitFlags(readFileSync('/proc/self/limits', 'utf8')),
      ...buildArgs.flags,
      ...secrets,
      ...pairs('--build-context', request.contexts),
      ...(request.extraHosts ?? []).map(({ host, ip }) => `--add-host=${host}:${ip}`),
      ...(request.shmSize ? [`--shm-size=${request.shmSize}`] : []),
      ...pairs('--label', request.labels),
      request.context,
    ]);
    rmSync(archive, { force: true });
    await buildah([
      'push',
      '--quiet',
      readFileSync(idFile, 'utf8').replace('sha256:', '').trim(),
      `docker-archive:${archive}:${tag}`,
    ]);
    await images.load(archive, undefined);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** The flags that depend on buildah's version. Throws if it is too old for the request. */
export function flagsForVersion(output: string, { pull, contexts }: Pick<BuildRequest, 'pull' | 'contexts'>): string[] {
  const hasContexts = [...(contexts ?? [])].length > 0;
  const minimum = hasContexts ? '1.27' : minimumVersions.buildah;
  if (isOlderThan(output, minimum)) {
    const purpose = hasContexts ? ' for additional build contexts' : '';
    throw new Error(`buildah ${versionIn(output)} is too old${purpose}: upgrade it to ${minimum} or later`);
  }
  // By default, buildah would replace a loaded base image with a registry's newer one.
  if (isOlderThan(output, '1.24')) return [pull ? '--pull-always' : '--pull=false'];
  return [`--pull=${pull ? 'always' : 'missing'}`];
}

/** Undefined for a remote context or an inline Dockerfile. */
function localDockerfile({ context, dockerfile, dockerfileInline }: BuildRequest): string | undefined {
  if (!context.startsWith('/')) return undefined;
  if (!statSync(context, { throwIfNoEntry: false })?.isDirectory())
    throw new Error(`the build context ${context} is not a directory: correct the path`);
  if (dockerfileInline !== undefined) return undefined;
  const candidates = (dockerfile ? [dockerfile] : ['Dockerfile', 'Containerfile']).map((name) =>
    resolve(context, name),
  );
  const found = candidates.find((path) => existsSync(path));
  if (!found) throw new Error(`${candidates[0]} does not exist: create it, or name another Dockerfile`);
  return found;
}

/** Runs buildah on the cluster's own layer cache, with its output on standard error. */
function buildahIn({ containerd, runDir }: ClusterPaths, image: string, variables: Readonly<Record<string, string>>) {
  const program = findProgram('buildah');
  if (!program)
    throw new Error('building an image needs buildah: install it, on Debian with "apt-get install buildah"');
  const storage = [`--root=${join(containerd.dir, 'build-cache')}`, `--runroot=${join(runDir, 'buildah')}`];
  return async (args: readonly string[], stdout: 'ignore' | 2 = 2, stderr: 'ignore' | 2 = 2): Promise<void> => {
    // In a mount namespace of its own, an interrupted build leaves no mounts.
    const child = spawn('unshare', ['--mount', program, ...storage, ...args], {
      stdio: ['ignore', stdout, stderr],
      env: { ...process.env, ...variables },
    });
    // Without these, an interrupt would leave the scratch directory and its secrets behind.
    const forward = (signal: NodeJS.Signals) => child.kill(signal);
    process.on('SIGINT', forward).on('SIGTERM', forward);
    const [code, signal] = await once(child, 'close').finally(() =>
      process.off('SIGINT', forward).off('SIGTERM', forward),
    );
    if (code !== 0)
      throw new Error(`cannot build ${image}: buildah ended with ${signal ?? `code ${code}`}; see its output above`);
  };
}
