// Decides what a changed path means for each service.
import { isAbsolute, join, posix, relative, resolve, sep } from 'node:path';
import ignoreModule from '@balena/dockerignore';
import { ComposeError, type Warn } from '../file/tree.ts';
import type { Service, WatchRule } from '../model/types.ts';

/** The package's types describe an ES module, but it is CommonJS. */
const dockerignore = typeof ignoreModule === 'function' ? ignoreModule : ignoreModule.default;

/** The file system, as far as rules depend on it. */
export interface RuleFiles {
  /** Follows symlinks, as far as the path exists. */
  realPath(path: string): string;
  /** Undefined if there is no such file. */
  readText(path: string): string | undefined;
}

export interface Trigger {
  readonly service: Service;
  readonly rule: WatchRule;
  /** The rule's path, without symlinks. */
  readonly root: string;
  matches(path: string): boolean;
  /** Whether the container sees this very file through a bind mount. A copy would overwrite it. */
  isMounted(path: string): boolean;
  /** False if neither the path nor anything below it can match, so that it need not be watched. */
  concerns(path: string): boolean;
}

/** Version control, and the swap, backup and lock files of editors. */
const TRANSIENT =
  /(^|\/)(\.git|\.idea|4913|\.#[^/]*|#[^/]*#|[^/]*~|\.[^/]*\.(sw[nopx]|kate-swp)|[^/]*(___jb_(old|tmp)___|-go-tmp-umask))(\/|$)/;

/** With slashes. "" for `dir` itself, and undefined outside it. */
export function pathWithin(dir: string, path: string): string | undefined {
  const inner = relative(dir, path).split(sep).join('/');
  return inner === '..' || inner.startsWith('../') || inner.includes(':/') ? undefined : inner;
}

function patternsAt(base: string, patterns: readonly string[]) {
  const matcher = dockerignore({ ignorecase: false }).add([...patterns]);
  const exceptions = patterns.flatMap((pattern) =>
    pattern.trim().startsWith('!')
      ? posix
          .join('/', pattern.trim().slice(1))
          .slice(1)
          .replace(/[*?[\\].*/, '')
      : [],
  );
  const matches = (path: string) => {
    const inner = pathWithin(base, path);
    return !!inner && matcher.ignores(inner);
  };
  const hasException = (path: string) => {
    const inner = `${pathWithin(base, path)}/`;
    return exceptions.some((prefix) => prefix.startsWith(inner) || inner.startsWith(prefix));
  };
  return { matches, matchesAllBelow: (path: string) => matches(path) && !hasException(path) };
}

function ignoreFileOf({ build }: Service, files: RuleFiles) {
  if (!build || !isAbsolute(build.context)) return patternsAt('/', []);
  const own = `${resolve(build.context, build.dockerfile ?? 'Dockerfile')}.dockerignore`;
  const lines = (files.readText(own) ?? files.readText(join(build.context, '.dockerignore')) ?? '').split('\n');
  // As in Docker Compose, a file that lists only what an image needs does not limit what is watched.
  return patternsAt(files.realPath(build.context), lines.some((line) => line.trim() === '*') ? [] : lines);
}

export function triggersOf(services: readonly Service[], files: RuleFiles, warn: Warn): Trigger[] {
  return services.flatMap((service) => {
    if (service.watch.length === 0) return [];
    const ignoreFile = ignoreFileOf(service, files);
    const binds = service.mounts.flatMap((mount) => {
      const device = mount.type === 'volume' ? mount.volume?.device : undefined;
      const source = mount.type === 'bind' ? mount.source : device?.type === 'bind' ? device.path : undefined;
      return source === undefined ? [] : { source: files.realPath(source), target: mount.target };
    });
    return service.watch.map((rule): Trigger => {
      if (rule.action === 'rebuild' && !service.build)
        throw new ComposeError(rule.at, 'the action rebuild needs "build" in the service');
      const root = files.realPath(rule.path);
      const [ignore, include] = [patternsAt(root, rule.ignore), patternsAt(root, rule.include)];
      if (ignoreFile.matchesAllBelow(root)) warn(rule.at, '.dockerignore excludes its path, so it never applies');
      const isMounted = (path: string) =>
        binds.some(({ source, target }) => {
          const inner = pathWithin(source, path);
          return inner !== undefined && posix.join(target, inner) === containerPath({ root, rule }, path);
        });
      if (isMounted(root)) warn(rule.at, 'a bind mount provides its path already, so no file is copied');
      const isCandidate = (path: string) => {
        const inner = pathWithin(root, path);
        return inner !== undefined && !TRANSIENT.test(inner);
      };
      return {
        service,
        rule,
        root,
        isMounted,
        matches: (path) =>
          isCandidate(path) &&
          !ignoreFile.matches(path) &&
          !ignore.matches(path) &&
          (rule.include.length === 0 || include.matches(path)),
        concerns: (path) =>
          pathWithin(path, root) !== undefined ||
          (isCandidate(path) && !ignoreFile.matchesAllBelow(path) && !ignore.matchesAllBelow(path)),
      };
    });
  });
}

/** Undefined if the rule does not sync. */
export const containerPath = ({ root, rule }: Pick<Trigger, 'root' | 'rule'>, path: string): string | undefined =>
  rule.target && posix.resolve('/', rule.target, pathWithin(root, path) ?? '');

/** What one batch of changes asks of a service. */
export interface Work {
  readonly service: Service;
  readonly rebuild: boolean;
  readonly restart: boolean;
  /** The path on this machine, by that in the container. */
  readonly sync: ReadonlyMap<string, string>;
  readonly exec: readonly NonNullable<WatchRule['exec']>[];
}

export function workFor(triggers: readonly Trigger[], changed: readonly string[]): Work[] {
  const hits = triggers
    .map((trigger) => ({ trigger, paths: changed.filter(trigger.matches) }))
    .filter(({ paths }) => paths.length > 0);
  return [...Map.groupBy(hits, ({ trigger }) => trigger.service)].map(([service, own]) => ({
    service,
    rebuild: own.some(({ trigger }) => trigger.rule.action === 'rebuild'),
    restart: own.some(({ trigger }) => trigger.rule.action.endsWith('restart')),
    sync: new Map(
      own.flatMap(({ trigger, paths }) =>
        paths.flatMap((path): [string, string][] => {
          const target = containerPath(trigger, path);
          return target && !trigger.isMounted(path) ? [[target, path]] : [];
        }),
      ),
    ),
    exec: own.flatMap(({ trigger }) => trigger.rule.exec ?? []),
  }));
}
