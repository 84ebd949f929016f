import { X509Certificate } from 'node:crypto';
import { existsSync, lstatSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stringify } from 'smol-toml';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { readTextFile } from '../../../lib/fs/text-file.ts';
import type { Logger } from '../../../lib/log.ts';
import { parseMirror, parseRegistry, parseRegistryCa, type RegistryFlags } from './registry-flags.ts';

const SYSTEM_CERTS_DIR = '/etc/containerd/certs.d';

/**
 * The certs.d tree that the flags stand for: file contents by relative path.
 * https://github.com/containerd/containerd/blob/main/docs/hosts.md
 */
export function registryFiles(flags: RegistryFlags, readCa: (file: string) => string): Map<string, string> {
  const mirrors = (flags.registryMirror ?? []).map(parseMirror);
  const insecure = (flags.insecureRegistry ?? []).map((text) => parseRegistry(text, '--insecure-registry'));
  const authorities = (flags.registryCa ?? []).map(parseRegistryCa);
  const files = new Map<string, string>();
  for (const { registry, file } of authorities) {
    files.set(`${registry}/ca.crt`, (files.get(`${registry}/ca.crt`) ?? '') + readCa(file));
  }
  const tlsOptions = (url: URL) => {
    const matches = (registry: string) => url.protocol === 'https:' && serverUrl(registry).host === url.host;
    const authority = authorities.find(({ registry }) => matches(registry));
    return {
      ...(authority && { ca: `../${authority.registry}/ca.crt` }),
      ...(insecure.some(matches) && { skip_verify: true }),
    };
  };
  for (const registry of new Set([...insecure, ...[...mirrors, ...authorities].map((entry) => entry.registry)])) {
    const hosts = mirrors.filter((mirror) => mirror.registry === registry).map(({ url }) => url);
    // As in Docker, an insecure registry is tried over unverified TLS, then over plain HTTP.
    if (insecure.includes(registry)) hosts.push(serverUrl(registry));
    const server = serverUrl(registry, insecure.includes(registry) ? 'http' : 'https');
    const tables = hosts.map((url) => [
      url.href.replace(/\/$/, ''),
      {
        capabilities: ['pull', 'resolve'],
        ...tlsOptions(url),
        // containerd appends /v2 unless told that the path is the API root, as in a Harbor proxy cache.
        ...(url.pathname.includes('/v2/') && { override_path: true }),
      },
    ]);
    // containerd 1.x ignores a file without a host table.
    const host = Object.fromEntries(tables);
    files.set(`${registry}/hosts.toml`, stringify({ server: server.origin, ...tlsOptions(server), host }));
  }
  return files;
}

const serverUrl = (registry: string, scheme = 'https'): URL =>
  new URL(`${scheme}://${registry === 'docker.io' ? 'registry-1.docker.io' : registry}`);

/** The certificates of a PEM file, without anything else that it holds. */
export function readRegistryCa(file: string): string {
  const blocks = [...readTextFile(file, '--registry-ca').matchAll(/-----BEGIN CERTIFICATE-----([^-]*)/g)];
  try {
    if (blocks.length > 0)
      return blocks.map(([, body = '']) => new X509Certificate(Buffer.from(body, 'base64'))).join('');
  } catch {
    throw new ConfigurationError(`--registry-ca: ${file} has a damaged certificate: copy the CA certificate again`);
  }
  throw new ConfigurationError(`--registry-ca: ${file} has no certificate: give the registry's CA in PEM format`);
}

interface RegistryPlaces {
  readonly dataDir: string;
  readonly runDir: string;
  readonly dropInDirs?: readonly string[];
  readonly log: Logger;
}

/** Writes the flags' certs.d tree into the run directory, and returns all certs.d directories in order of precedence. */
export async function setUpRegistries(flags: RegistryFlags, places: RegistryPlaces): Promise<string[]> {
  const { dataDir, runDir, log } = places;
  const files = registryFiles(flags, readRegistryCa);
  await removeTree(join(runDir, 'certs.d'));
  for (const registry of new Set([...files.keys()].map((path) => dirname(path)))) {
    const overridden = [join(dataDir, 'certs.d'), SYSTEM_CERTS_DIR]
      .map((dir) => join(dir, registry))
      .find((dir) => existsSync(dir));
    if (overridden) log.warn({ registry, overridden }, 'registry flags take precedence over a certs.d directory');
  }
  return refreshRegistries(flags, places);
}

/** Writes what is missing or differs, such as a renewed CA. containerd reads the tree for each pull. */
export function refreshRegistries(
  flags: RegistryFlags,
  { dataDir, runDir, dropInDirs = [] }: RegistryPlaces,
): string[] {
  const base = join(runDir, 'certs.d');
  const [generated, userDir] = [join(base, 'flags'), join(dataDir, 'certs.d')];
  makeDirectorySync(generated, 0o700);
  // config_path is split at colons, which the data directory's path may contain.
  const links = new Map([[join(base, 'data-dir'), userDir]]);
  // A worker also reads the cluster's directory, which is beside the cluster's drop-ins.
  const clusterDir = dropInDirs.map((dir) => join(dirname(dir), 'certs.d')).find((dir) => dir !== userDir);
  if (clusterDir) links.set(join(base, 'cluster'), clusterDir);
  for (const [link, target] of links) if (!lstatSync(link, { throwIfNoEntry: false })) symlinkSync(target, link);
  for (const [path, content] of registryFiles(flags, readRegistryCa))
    replaceFile(join(generated, path), content, { durability: 'unsynced' });
  return [generated, ...links.keys(), SYSTEM_CERTS_DIR];
}
