import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Licences of the C libraries that a package's native module contains. */
const embedded: Readonly<Record<string, readonly string[]>> = {
  lmdb: [
    'dependencies/lmdb/libraries/liblmdb/COPYRIGHT',
    'dependencies/lmdb/libraries/liblmdb/LICENSE',
    'dependencies/lz4/lib/LICENSE',
  ],
  koffi: ['vendor/node-addon-api/LICENSE.md', 'vendor/node-api-headers/LICENSE'],
};

/** The directories of the npm packages that `inputs` belong to. */
export const packageDirectories = (inputs: readonly string[]): string[] => [
  ...new Set(inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file.replaceAll('\\', '/')) ?? [])),
];

/** The licence and notice files of the npm packages that `inputs` belong to. Throws if a package has no licence text. */
export function thirdPartyNotices(inputs: readonly string[]): string {
  const notices = [...new Set(packageDirectories(inputs).map(noticeOf))].sort();
  return ['The files in this directory include the following packages.\n', ...notices].join(`\n${'='.repeat(80)}\n`);
}

function noticeOf(directory: string): string {
  const read = (file: string) => readFileSync(join(directory, file), 'utf8').trim();
  const { name, version, license, author }: Record<'name' | 'version' | 'license' | 'author', string> = JSON.parse(
    read('package.json'),
  );
  const files = readdirSync(directory).sort();
  const licenses = files.filter((file) => /^(?:licen[cs]e|copying)/i.test(file));
  // Its package.json is all that it says about its licence.
  if (name === 'weak-lru-cache') return `${name} ${version}\n\nBy ${author}, under the ${license} licence.\n`;
  if (licenses.length === 0) throw new Error(`${name} has no licence file, so it cannot be bundled`);
  const texts = [...licenses, ...files.filter((file) => /^notice/i.test(file)), ...(embedded[name] ?? [])].map(read);
  return `${name} ${version}\n\n${texts.join('\n\n')}\n`;
}
