// CAs that a file mounts into a node's trust store.
import { globSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { readTextFile } from '../../../lib/fs/text-file.ts';
import { type Output, warn } from './output.ts';

function certificatesIn(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false });
  const files = stats?.isDirectory()
    ? globSync('**/*.{crt,pem,cer}', { cwd: path }).map((name) => join(path, name))
    : [path];
  return files
    .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile())
    .flatMap(
      (file) =>
        readTextFile(file, 'extraMounts').match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [],
    );
}

const compact = (pem: string) => pem.replace(/\s/g, '');

/** Writes them into one file in `dir`, and returns the variable from which `skiff up` takes further CAs. */
export function authoritiesEnv(paths: readonly string[], dir: string, output: Output): NodeJS.ProcessEnv {
  // Files often mount the host's whole bundle.
  const known = new Set(rootCertificates.map(compact));
  const mounted = paths.flatMap((path) => {
    const found = certificatesIn(path);
    if (found.length === 0) warn(output, `extraMounts: ${path} has no PEM certificate for the nodes to trust.`);
    return found.filter((pem) => !known.has(compact(pem)));
  });
  if (mounted.length === 0) return {};
  const { NODE_EXTRA_CA_CERTS: given } = process.env;
  const file = join(dir, 'authorities.crt');
  writeFileSync(file, `${[...new Set([...(given ? certificatesIn(given) : []), ...mounted])].join('\n')}\n`);
  return { NODE_EXTRA_CA_CERTS: file };
}
