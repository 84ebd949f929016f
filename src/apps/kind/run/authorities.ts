// CAs that a file mounts into a node's trust store.
import { globSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../../lib/fs/text-file.ts';
import { certificatesIn } from '../../../lib/net/proxy/trust.ts';
import { type Output, warn } from './output.ts';

function certificatesAt(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false });
  const files = stats?.isDirectory()
    ? globSync('**/*.{crt,pem,cer}', { cwd: path }).map((name) => join(path, name))
    : [path];
  return files
    .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile())
    .flatMap((file) => certificatesIn(readTextFile(file, 'extraMounts')));
}

/** Writes them into one file in `dir`, and returns the variable from which `skiff up` takes further CAs. */
export function authoritiesEnv(paths: readonly string[], dir: string, output: Output): NodeJS.ProcessEnv {
  const mounted = paths.flatMap((path) => {
    const found = certificatesAt(path);
    if (found.length === 0) warn(output, `extraMounts: ${path} has no PEM certificate for the nodes to trust.`);
    return found;
  });
  if (mounted.length === 0) return {};
  const { NODE_EXTRA_CA_CERTS: given } = process.env;
  const file = join(dir, 'authorities.crt');
  writeFileSync(file, [...new Set([...(given ? certificatesAt(given) : []), ...mounted])].join(''));
  return { NODE_EXTRA_CA_CERTS: file };
}
