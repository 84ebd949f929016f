import { expect, test } from 'vitest';
import { chartSource, unusedFields } from './download.ts';

const repo = 'https://charts.example.com';

test.each([
  [
    { chart: 'web', repo },
    { type: 'repository', url: repo, name: 'web' },
  ],
  [
    { chart: 'stable/web', repo },
    { type: 'repository', url: repo, name: 'web' },
  ],
  [
    { chart: 'web', repo: 'oci://example.com/charts/' },
    { type: 'registry', url: 'oci://example.com/charts/web' },
  ],
  [{ chart: 'http://[::1]:8080/web.tgz' }, { type: 'archive', url: 'http://[::1]:8080/web.tgz' }],
  [
    { chart: '/ignored', chartContent: 'AA==' },
    { type: 'content', base64: 'AA==' },
  ],
])('parses the chart source %j', (spec, source) => {
  expect(chartSource(spec)).toEqual(source);
});

test.each([
  { chart: '/var/lib/skiff' },
  { chart: 'web' },
  { chart: '../pki', repo },
  { chart: '--post-renderer=sh', repo },
  { chart: 'file:///etc/web.tgz' },
  { chart: 'web', repo: 'file:///etc' },
  { chart: 'web', repo: '--ca-file=/etc/shadow' },
])('rejects the chart source %j', (spec) => {
  expect(() => chartSource(spec)).toThrow('chart must be');
});

test('reports fields that do not apply to the chart source', () => {
  expect(unusedFields({ chart: 'web', repo, version: '1', authSecret: { name: 'a' } })).toEqual([]);
  expect(unusedFields({ chart: `${repo}/web.tgz`, version: '1', plainHTTP: true })).toEqual(['version', 'plainHTTP']);
  expect(unusedFields({ chart: 'oci://example.com/web', repo })).toEqual(['repo']);
});
