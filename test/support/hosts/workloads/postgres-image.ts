import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TarEntry } from '../../../../src/lib/fs/tar.ts';
import { packImage } from '../../../../src/node/container-runtime/oci/image.ts';
import { hostMachine } from '../../../../src/node/container-runtime/pause/image.ts';
import { needs } from '../../needs.ts';
import { findPostgres, whyNoPostgres } from '../requirements.ts';

export const postgresImageName = 'localhost/postgres:15';

/** Writes an image of Debian's PostgreSQL and BusyBox into `dir`. */
export async function postgresImage(dir: string): Promise<string> {
  needs('whyNoPostgres()');
  const found = findPostgres();
  if (!found) throw new Error(whyNoPostgres());
  const { root, version } = found;
  const bin = `usr/lib/postgresql/${version}/bin`;
  const programs = ['postgres', 'initdb', 'psql', 'pgbench', 'pg_isready'].map((name) => `${bin}/${name}`);
  const linked = execFileSync(
    'ldd',
    programs.map((path) => join(root, path)),
    { encoding: 'utf8' },
  );
  const libraries = new Set(linked.match(/\/\S+(?= \(0x)/g));
  const shared = readdirSync(join(root, 'usr/share/postgresql', version), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes('/man'))
    .map(({ parentPath, name }) => join(parentPath, name));
  const modules = ['plpgsql', 'dict_snowball'].map((name) => `usr/lib/postgresql/${version}/lib/${name}.so`);
  const sources = [...[...programs, ...modules].map((path) => join(root, path)), ...shared, ...libraries];
  const file = (path: string, data: Buffer): TarEntry => ({ path, type: 'file', mode: 0o755, data });
  const applets = ['sh', 'test', 'sleep'].map(
    (name): TarEntry => ({ path: `bin/${name}`, type: 'symlink', target: 'busybox' }),
  );
  const files: TarEntry[] = [
    ...sources.map((path) => file(path.replace(root, '').replace(/^\/+/, ''), readFileSync(path))),
    file('bin/busybox', readFileSync('/bin/busybox')),
    ...applets,
    file('etc/passwd', Buffer.from('postgres:x:999:999::/tmp:/bin/sh\n')),
    ...['tmp', 'var/run/postgresql', 'usr/share/zoneinfo'].map(
      (path): TarEntry => ({ path, type: 'directory', mode: 0o1777 }),
    ),
  ];
  const variables = [`PATH=/${bin}:/bin`, 'PGDATA=/data/pgdata'];
  const image = await packImage({
    name: postgresImageName,
    architecture: hostMachine(),
    env: variables,
    user: '999',
    files,
  });
  writeFileSync(join(dir, 'postgres.tar'), image);
  return join(dir, 'postgres.tar');
}
