import { ALT_NAMES_LUA } from './alt-names.ts';
import { bufferLines } from './buffers.ts';
import { MIRROR_FRONTEND } from './frontends.ts';
import { luaHelpers } from './lua.ts';
import type { Plan } from './plan.ts';
import type { Profile } from './profile.ts';
import { respond } from './respond.ts';
import { subrequestLua } from './subrequest-lua.ts';

export interface ProcessSettings {
  /** The user that HAProxy becomes, confined to an empty directory. Absent if it is not started as root. */
  readonly user?: { readonly uid: number; readonly gid: number };
  readonly threads: number;
  readonly jail: string;
}

/** The backends of one profile, including spare ones. */
export interface BackendGroup {
  readonly profile: Profile;
  /** Server lines by backend name. */
  readonly backends: ReadonlyMap<string, readonly string[]>;
}

export const CONFIG_FILE = 'haproxy.cfg';

const mapText = (entries: Iterable<readonly [string, string]>): string =>
  Array.from(entries, ([key, value]) => `${key} ${value}\n`).join('');

/** The files that HAProxy reads at start, by path relative to its working directory. */
export function renderFiles(
  plan: Plan,
  groups: readonly BackendGroup[],
  targets: ReadonlyMap<string, string>,
  fallbacks: ReadonlyMap<string, string>,
  settings: ProcessSettings,
): Map<string, string> {
  const uses = (text: string) => groups.some(({ profile }) => (profile.text + profile.backendText).includes(text));
  const config = [
    globalSection(settings, uses(' lua.')),
    bufferLines(groups.flatMap(({ profile }) => profile.buffer ?? [])),
    COMMON_SECTIONS,
    ...new Set(groups.flatMap(({ profile }) => profile.sections)),
    plan.frontends,
    uses(' lua.mirror ') ? MIRROR_FRONTEND : '',
    ...groups.map((group) => renderGroup(group, settings)),
  ];
  const files = new Map([
    [CONFIG_FILE, config.join('')],
    ['helpers.lua', luaHelpers(settings.jail) + subrequestLua(settings.jail) + ALT_NAMES_LUA],
    ['hosts.map', mapText(plan.hosts)],
    ['wildcards.map', plan.wildcards],
    ['paths.map', mapText(plan.paths)],
    ['targets.map', mapText(targets)],
    ['fallbacks.map', mapText(fallbacks)],
    ...plan.files,
    ...groups.flatMap(({ profile }) => profile.files),
  ]);
  for (const { list, file, names, pem } of plan.certificates.values()) {
    files.set(file, pem).set(list, `${files.get(list) ?? ''}${file} ${names}\n`);
  }
  return files;
}

function globalSection({ user, threads }: ProcessSettings, lua: boolean): string {
  return `global
  stats socket "unix@$ADMIN_SOCKET" mode 600 level admin expose-fd listeners
  stats maxconn 32
  ${user ? `uid ${user.uid}\n  gid ${user.gid}\n  chroot ../jail` : ''}
  nbthread ${threads}
  hard-stop-after 24h
  # For normalize-uri.
  expose-experimental-directives
  # The built-in client is unused, and would load the system's CAs.
  httpclient.ssl.verify none
  ssl-default-bind-options ssl-min-ver TLSv1.2
  ssl-load-extra-files none
  tune.ssl.cachesize 5000
  tune.pattern.cache-size 0
  ${lua ? 'lua-load-per-thread helpers.lua' : ''}
`;
}

// The rules after the response never run; they load the maps that no frontend happens to use.
const COMMON_SECTIONS = `defaults frontends
defaults internal
  timeout connect 5s
  timeout server 1h
backend unmatched from internal
  mode http
  ${respond(404)}
  http-request set-var(txn.unused) str(),map_str(hosts.map),map_end(wildcards.map),map_beg(paths.map),map_beg(targets.map),map_str(fallbacks.map)
backend closed from internal
  mode tcp
`;

function renderGroup({ profile, backends }: BackendGroup, { jail }: ProcessSettings): string {
  const lines = [`defaults ${profile.id}\n${profile.text}`];
  // A server added at run time can only use the files that were loaded at start.
  let preload = profile.serverOptions.startsWith('ssl')
    ? `  server files 127.0.0.1:1 disabled ${profile.serverOptions}\n`
    : '';
  for (const [name, servers] of backends) {
    lines.push(
      `backend ${name} from ${profile.id}\n${profile.backendText}`,
      preload,
      profile.relay ? `  server relay unix@${jail}/${profile.relay}.sock ${profile.serverOptions}\n` : '',
      ...servers.map((server) => `  server ${server}\n`),
    );
    preload = '';
  }
  return lines.join('');
}
