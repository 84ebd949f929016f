import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The licence and notice files of the npm packages that `inputs` belong to. Throws if a package has no licence text. */
export function thirdPartyNotices(inputs: readonly string[]): string {
  const directories = new Set(inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []));
  const notices = [...new Set([...directories].map(noticeOf))].sort();
  return ['The files in this directory include the following packages.\n', ...notices].join(`\n${'='.repeat(80)}\n`);
}

function noticeOf(directory: string): string {
  const read = (file: string) => readFileSync(join(directory, file), 'utf8').trim();
  const { name, version }: { name: string; version: string } = JSON.parse(read('package.json'));
  const files = readdirSync(directory).sort();
  const licenses = files.filter((file) => /^(?:licen[cs]e|copying)/i.test(file));
  if (licenses.length === 0) throw new Error(`${name} has no licence file: mark it as external in scripts/build.ts`);
  const texts = [...licenses, ...files.filter((file) => /^notice/i.test(file))].map(read);
  return `${name} ${version}\n\n${texts.join('\n\n')}\n`;
}
