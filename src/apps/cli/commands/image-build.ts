// The implementation of "skiff image build". Loaded on demand.

import { resolve } from 'node:path';
import { orEmulate } from '../../../kube/api/contracts/emulation.ts';
import { UsageError } from '../../../kube/component-base/cli/usage-error.ts';
import { fileProblem } from '../../../lib/fs/text-file.ts';
import { DEFAULT_PLATFORM_VARIABLE, parsePlatform, platformName, realHost } from '../../compose/exports.ts';
import { type BuildFlags, buildOptionsOf } from '../flags/build.ts';
import { type LocalNodes, localNodes } from './local-nodes.ts';

export interface ImageBuildFlags extends BuildFlags {
  readonly dataDir: string;
  readonly tag: string;
  readonly file?: string;
  readonly platform?: string;
  readonly target?: string;
  readonly secret?: readonly string[];
  readonly buildContext?: readonly string[];
}

function splitPair(text: string): [string, string] {
  const [key = '', ...rest] = text.split('=');
  return [key, rest.join('=')];
}

/** As in "docker build": a secret without a source is the variable, or else the file, that has its ID as name. */
export function readSecret(text: string, env: Readonly<Record<string, string | undefined>>): [string, Buffer] {
  const { id, type, source, src = source, env: given, ...unknown } = Object.fromEntries(text.split(',').map(splitPair));
  if (!id || Object.keys(unknown).length > 0 || (type !== undefined && type !== 'env' && type !== 'file'))
    throw new UsageError('--secret takes id=ID,src=FILE or id=ID,env=VARIABLE.');
  const variable = given ?? (type === 'env' ? (src ?? id) : !src && !type && id in env ? id : undefined);
  if (variable !== undefined) {
    const value = env[variable];
    if (value === undefined)
      throw new UsageError(
        `--secret ${id}: the variable ${variable} is not set. With sudo, add --preserve-env=${variable}.`,
      );
    return [id, Buffer.from(value)];
  }
  try {
    return [id, realHost().readBytes(src ?? id)];
  } catch (error) {
    throw new UsageError(`--secret ${id}: ${fileProblem(src ?? id, error)}`);
  }
}

function readContext(text: string): [string, string] {
  const [name, value] = splitPair(text);
  if (!name || !value)
    throw new UsageError('--build-context takes NAME=DIRECTORY, NAME=URL or NAME=docker-image://IMAGE.');
  return [name, /^([a-z][a-z+-]*:\/\/|git@)/.test(value) ? value : resolve(value)];
}

/** Undefined for the nodes' own platform. Throws for one that they cannot run. */
async function foreignPlatform(nodes: LocalNodes, flag: string | undefined): Promise<string | undefined> {
  const given = flag ?? process.env[DEFAULT_PLATFORM_VARIABLE] ?? '';
  const source = flag === undefined ? DEFAULT_PLATFORM_VARIABLE : '--platform';
  if (given.includes(','))
    throw new UsageError(`${source} must name one platform, since the image goes straight to the nodes.`);
  const wanted = parsePlatform(given);
  if (!wanted) return undefined;
  const own = await nodes.architecture();
  const { os, architecture = own } = wanted;
  if (os === 'linux' && architecture === own) return undefined;
  const name = platformName(wanted);
  if (os === 'linux' && architecture === (await nodes.emulatedArchitecture())) return name;
  const remedy = flag === undefined ? 'unset the variable to build for' : 'build with --platform';
  throw new Error(
    `${source} asks for ${name}, which the nodes do not emulate: ${remedy} linux/${own}${orEmulate(name)}`,
  );
}

export async function build(context: string, flags: ImageBuildFlags): Promise<void> {
  const { dataDir, tag, file, target, secret = [], buildContext = [] } = flags;
  const request = {
    ...buildOptionsOf(flags),
    context: resolve(context),
    dockerfile: file && resolve(file),
    target,
    secrets: new Map(secret.map((text) => readSecret(text, process.env))),
    contexts: new Map(buildContext.map(readContext)),
  };
  const nodes = localNodes(dataDir);
  await nodes.build(tag, { ...request, platform: await foreignPlatform(nodes, flags.platform) });
  console.log(`Built ${tag}`);
}
