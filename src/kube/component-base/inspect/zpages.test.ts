import { expect, test } from 'vitest';
import { parse } from 'yaml';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { defaultGates } from '../../api/feature-gates.ts';
import { type Flags, servedZPages, type ZPagePath } from './pages.ts';
import { renderZPage } from './zpages.ts';

function get(path: ZPagePath, accept?: string, minor: Minor = 36, flags: Flags = { b: 'true', a: '[x,y]' }) {
  const paths = ['/', '/apis/apps', '/healthz', '/healthz/ping', '/metrics', '/openapi/v2'];
  const component = { name: 'apiserver', minor, gates: defaultGates(36), paths, flags: () => flags };
  const { status, headers, body } = renderZPage(path, accept, component, { startedAt: 0, now: 3_725_900 });
  return { status, headers, text: Buffer.from(body).toString() };
}

const structured = (kind: string, version = 'v1beta1', type = 'json') =>
  `application/${type};g=config.k8s.io;v=${version};as=${kind}`;

test('the pages are on by default from 1.36', () => {
  expect(servedZPages({ gates: defaultGates(35) })).toEqual([]);
  expect(servedZPages({ gates: defaultGates(36) })).toEqual(['/flagz', '/statusz']);
});

test('the text has the uptime, the paths and the sorted flags', () => {
  expect(get('/statusz').text).toMatch(/^\napiserver statusz\nWarning: .*\n\nStarted: .*\nUp: 1 hr 02 min 05 sec\n/);
  expect(get('/statusz').text).toContain('\nPaths: /flagz /healthz /metrics /statusz\n');
  expect(get('/flagz').text).toMatch(/^\napiserver flagz\nWarning: .*\na=\[x,y\]\nb=true\n$/);
});

test.each(['json', 'yaml'])('the structured forms in %s', (type) => {
  const accept = structured('Flagz', 'v1beta1', type);
  expect(get('/flagz', accept).headers['content-type']).toBe(accept);
  expect(parse(get('/statusz', structured('Statusz', 'v1beta1', type)).text)).toEqual({
    kind: 'Statusz',
    apiVersion: 'config.k8s.io/v1beta1',
    metadata: { name: 'apiserver' },
    startTime: '1970-01-01T00:00:00Z',
    uptimeSeconds: 3725,
    goVersion: '',
    binaryVersion: '1.36.0',
    emulationVersion: '1.36',
    paths: ['/flagz', '/healthz', '/metrics', '/statusz'],
  });
  expect(parse(get('/flagz', structured('Flagz', 'v1beta1', type)).text).flags).toEqual({ a: '[x,y]', b: 'true' });
});

test.each<[Minor, string, string]>([
  [36, '*/*', '200 text/plain'],
  [36, 'text/*', '200 text/plain'],
  [36, 'application/json, */*', '200 text/plain'],
  [36, `text/plain;q=0.5, ${structured('Flagz')}`, '200 application/json'],
  [36, structured('Flagz', 'v1alpha1'), '200 application/json deprecated'],
  [36, 'application/json', '406 application/json'],
  [36, structured('Statusz'), '406 application/json'],
  [36, structured('Flagz', 'v1'), '406 application/json'],
  [35, structured('Flagz', 'v1alpha1'), '200 application/json'],
  [35, structured('Flagz'), '406 application/json'],
  [34, structured('Flagz', 'v1alpha1'), '406 text/plain'],
])('1.%d answers Accept: %s with %s', (minor, accept, expected) => {
  const { status, headers } = get('/flagz', accept, minor);
  expect(`${status} ${headers['content-type']?.split(';')[0]}${headers.warning ? ' deprecated' : ''}`).toBe(expected);
});

test.each([
  '[https://a:2379,https://root:hunter2@b:2379]',
  '[https://root:hunter2,more@b]',
  'docker.io=https://hunter2@mirror',
  'me:hunter2@proxy:3128',
  's3:https://host/bucket?X-Amz-Signature=hunter2',
  'https://issuer/#hunter2',
])('/flagz hides %s', (value) => {
  expect(get('/flagz', undefined, 36, { url: value }).text).toMatch(/\nurl=CLASSIFIED\n$/);
  expect(parse(get('/flagz', structured('Flagz'), 36, { url: value }).text).flags).toEqual({ url: 'CLASSIFIED' });
});
