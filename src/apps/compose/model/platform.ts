// `platform`. Nodes do not emulate other platforms, so it selects nodes.
import type { Tree } from '../file/tree.ts';
import { text } from './fields.ts';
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

/** OS[/ARCH[/VARIANT]] or ARCH. An empty value, as of an unset variable, means none. */
export function readPlatform(tree: Tree): Platform | undefined {
  const [first, second] = text(tree).toLowerCase().split('/');
  if (!first) return undefined;
  const [os, arch] = second || SYSTEMS.includes(first) ? [first, second] : ['linux', first];
  return { os, architecture: arch ? (ARCHITECTURES.get(arch) ?? arch) : undefined, at: tree.at };
}

export function platformConstraints(platform: Platform | undefined): Constraint[] {
  const { os = 'linux', architecture } = platform ?? {};
  return [
    ...(os === 'linux' ? [] : [{ label: 'kubernetes.io/os', equals: true, value: os }]),
    ...(architecture ? [{ label: 'kubernetes.io/arch', equals: true, value: architecture }] : []),
  ];
}
