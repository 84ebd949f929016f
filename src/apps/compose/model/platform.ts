// `platform`. It selects nodes; run/platforms.ts falls back to those that emulate it.
import { type Fields, text } from './fields.ts';
import type { Surroundings } from './resources.ts';
import type { Constraint, Platform } from './types.ts';

/** Other spellings that Docker accepts. */
export const ARCHITECTURES: ReadonlyMap<string, string> = new Map([
  ['x86_64', 'amd64'],
  ['x86-64', 'amd64'],
  ['aarch64', 'arm64'],
  ['i386', '386'],
  ['armhf', 'arm'],
  ['armel', 'arm'],
]);
const SYSTEMS = ['linux', 'windows', 'darwin', 'freebsd', 'wasi', 'wasip1'];

export const DEFAULT_PLATFORM_VARIABLE = 'DOCKER_DEFAULT_PLATFORM';

/** OS[/ARCH[/VARIANT]] or ARCH. An empty value, as of an unset variable, means none. */
export function parsePlatform(given: string): Pick<Platform, 'os' | 'architecture'> | undefined {
  const [first, second] = given.toLowerCase().split('/');
  if (!first) return undefined;
  const [os, arch] = second || SYSTEMS.includes(first) ? [first, second] : ['linux', first];
  return { os, architecture: arch ? (ARCHITECTURES.get(arch) ?? arch) : undefined };
}

export function readPlatform(service: Fields, { lookup }: Pick<Surroundings, 'lookup'>): Platform | undefined {
  const own = service.get('platform', (tree) => {
    const platform = parsePlatform(text(tree));
    return platform && { ...platform, at: tree.at };
  });
  const fallback = parsePlatform(lookup(DEFAULT_PLATFORM_VARIABLE) ?? '');
  return own ?? (fallback && { ...fallback, at: service.at, isDefault: true });
}

export const platformName = ({ os, architecture }: Pick<Platform, 'os' | 'architecture'>): string =>
  architecture ? `${os}/${architecture}` : os;

export function platformConstraints(platform: Platform | undefined): Constraint[] {
  const { os = 'linux', architecture } = platform ?? {};
  return [
    ...(os === 'linux' ? [] : [{ label: 'kubernetes.io/os', equals: true, value: os }]),
    ...(architecture ? [{ label: 'kubernetes.io/arch', equals: true, value: architecture }] : []),
  ];
}
