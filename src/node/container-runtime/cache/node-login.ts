// containerd may log in by itself, so a pull without credentials does not prove that an image is public.
// https://github.com/containerd/containerd/blob/main/docs/hosts.md
import { readdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parse } from 'smol-toml';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';

const CRI_PLUGINS = ['io.containerd.grpc.v1.cri', 'io.containerd.cri.v1.images'];

const at = (value: unknown, ...path: string[]): unknown =>
  path.reduce((table, key) => (isJsonObject(table) ? table[key] : undefined), value);
const valuesOf = (table: unknown): unknown[] => (isJsonObject(table) ? Object.values(table) : []);
const ifPresent = ignoreErrno('ENOENT', 'ENOTDIR');

/** The passwords, headers and client keys that containerd may use for a registry or its mirrors. */
export async function nodeLogins(containerdDir: string, registry: string): Promise<string[]> {
  const config = parse(await readFile(join(containerdDir, 'config.toml'), 'utf8'));
  const secrets: unknown[] = [];
  for (const table of CRI_PLUGINS.map((plugin) => at(config, 'plugins', plugin, 'registry'))) {
    secrets.push(
      ...valuesOf(at(table, 'configs')).map((one) => at(one, 'auth')),
      at(table, 'auths'),
      at(table, 'headers'),
    );
    const path = at(table, 'config_path');
    for (const root of typeof path === 'string' ? path.split(':') : [])
      for (const name of new Set([registry.replace(/:(\d+)$/, '_$1_'), registry, '_default']))
        secrets.push(...(await hostSecrets(join(root, name))));
  }
  // An empty table is no login, and neither is the undefined of a missing one.
  return secrets.filter((one) => typeof one === 'string' || valuesOf(one).length > 0).map((one) => JSON.stringify(one));
}

async function hostSecrets(dir: string): Promise<unknown[]> {
  const names = (await readdir(dir).catch(ifPresent)) ?? [];
  const file = names.includes('hosts.toml') ? parse(await readFile(join(dir, 'hosts.toml'), 'utf8')) : {};
  const hosts = [file, ...valuesOf(at(file, 'host'))];
  // Without hosts.toml, containerd reads Docker's NAME.cert and NAME.key.
  const keyFiles = [
    ...hosts.map((host) => at(host, 'client')),
    names.filter((name) => /\.(cert|key)$/.test(name)).sort(),
  ]
    .flat(3)
    .filter((name) => typeof name === 'string')
    .filter(Boolean);
  const keys = await Promise.all(keyFiles.map((name) => readFile(resolve(dir, name), 'utf8')));
  return [...hosts.map((host) => at(host, 'header')), ...keys];
}
