import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { thirdPartyNotices } from '../../scripts/licenses.ts';
import { dist, readMap, sourcesOf } from './source-maps.ts';

const read = (file: string) => readFileSync(join(dist, file), 'utf8');

test('the build ships a notice and an SBOM entry for every package in its source maps', () => {
  const sources = readdirSync(dist, { recursive: true, encoding: 'utf8' })
    // The native packages have lists of their own, and the dashboard's libraries have maps that point outside them.
    .filter((file) => file.endsWith('.map') && !/^(node_modules|dashboard)/.test(file))
    .flatMap((file) => sourcesOf(readMap(file)));
  const bundled = new Set(sources.flatMap((file) => /.*node_modules\/((?:@.+?\/)?.+?)\//.exec(file)?.[1] ?? []));
  const notices = read('THIRD-PARTY-NOTICES.txt');
  expect(bundled).toContain('@grpc/grpc-js');
  expect([...bundled].filter((name) => !notices.includes(`=\n${name} `))).toEqual([]);
  expect(notices).toContain(read('../node_modules/ws/LICENSE').trim());
  const { components }: { components: { name: string }[] } = JSON.parse(read('sbom.cdx.json'));
  expect(components.map(({ name }) => name)).toEqual(expect.arrayContaining([...bundled]));
  const { version } = JSON.parse(read('../node_modules/@grpc/grpc-js/package.json'));
  expect(components).toContainEqual({
    type: 'library',
    name: '@grpc/grpc-js',
    version,
    purl: `pkg:npm/%40grpc/grpc-js@${version}`,
    licenses: [{ expression: 'Apache-2.0' }],
  });
});

test('a nested package needs its own licence file, and its NOTICE is included', () => {
  const root = mkdtempSync(join(tmpdir(), 'skiff-licenses-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directory = join(root, 'node_modules/outer/node_modules/@scope/inner');
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'package.json'), '{"name": "@scope/inner", "version": "1.2.3"}');
  writeFileSync(join(directory, 'NOTICE'), 'Attribution');
  const inputs = ['src/own.ts', join(directory, 'lib/index.js')];
  expect(() => thirdPartyNotices(inputs)).toThrow('@scope/inner has no licence file');
  writeFileSync(join(directory, 'LICENSE.md'), 'Terms');
  expect(thirdPartyNotices(inputs)).toContain('@scope/inner 1.2.3\n\nTerms\n\nAttribution\n');
});
