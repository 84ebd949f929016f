import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..', '..');
const LINK = /\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]+))?\)/g;
const REPOSITORY_PATH = /(?<![\w./-])(?:src|test|docs)\/[\w./*{<-]*/g;
/** Globs and placeholders, as in `src/api/GROUP/VERSION.ts`. */
const PATTERN = /[*{<]|\/(?!README)[A-Z]{2,}/;

/** The anchors that GitHub generates for a file's headings. */
function anchorsOf(file: string): string[] {
  return [...readFileSync(file, 'utf8').matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function brokenReferences(file: string, text: string): string[] {
  const path = join(root, file);
  return text.split('\n').flatMap((line, index) => {
    const problems: string[] = [];
    for (const [, link, anchor] of line.matchAll(LINK)) {
      const target = link ? join(dirname(path), link) : path;
      if (!existsSync(target)) problems.push(`broken link ${link}`);
      else if (anchor && target.endsWith('.md') && !anchorsOf(target).includes(anchor))
        problems.push(`no heading ${link}#${anchor}`);
    }
    for (const [match] of line.replace(LINK, ']').matchAll(REPOSITORY_PATH)) {
      const named = match.replace(/\.+$/, '');
      if (!PATTERN.test(named) && ![root, dirname(path)].some((base) => existsSync(join(base, named))))
        problems.push(`no such path ${named}`);
    }
    return problems.map((problem) => `${file}:${index + 1}: ${problem}`);
  });
}

test('reports broken links, anchors and paths, and skips URLs and placeholders', () => {
  const text = [
    '[a](design.md#layout) [b](https://example.com/docs/gone) `src/api/GROUP/VERSION.ts` src/cli.',
    '[c](gone.md) [d](design.md#gone) `src/gone.ts`',
  ].join('\n');
  expect(brokenReferences('docs/README.md', text)).toEqual([
    'docs/README.md:2: broken link gone.md',
    'docs/README.md:2: no heading design.md#gone',
    'docs/README.md:2: no such path src/gone.ts',
  ]);
});

test('links and repository paths in Markdown files exist', () => {
  const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '*.md'], { cwd: root })
    .toString()
    .split('\n')
    .filter((file) => file && existsSync(join(root, file)));
  expect(files).toContain('README.md');
  const broken = files.flatMap((file) => brokenReferences(file, readFileSync(join(root, file), 'utf8')));
  expect(broken.length, `\n${broken.join('\n')}\n`).toBe(0);
});
