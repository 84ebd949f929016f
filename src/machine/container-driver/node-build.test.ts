import { expect, it } from 'vitest';
import { translateRequest } from './node-build.ts';

const translate = (context: string, more = {}) =>
  translateRequest({ context, args: new Map(), ...more }, ['/users/jo'], (key) => `shared:${key}`);

it('uses shared files in place, and copies neither secrets nor keys', () => {
  const more = { dockerfile: '../Dockerfile', secrets: new Map([['a', Buffer.from('b')]]), ssh: ['default=/key'] };
  const { request, copies } = translate('/users/jo/app', more);
  expect(request).toMatchObject({
    context: '/users/jo/app',
    dockerfile: '/users/jo/Dockerfile',
    secrets: [['a', 'Yg==']],
    ssh: ['default=shared:/key'],
  });
  expect(copies.size).toBe(0);
});

it('copies other directories once, and leaves URLs alone', () => {
  const contexts = new Map([
    ['inner', '/stuff/app/inner'],
    ['image', 'docker-image://a'],
  ]);
  const { request, copies } = translate('/stuff/app', { dockerfile: 'Other', contexts });
  expect([...copies]).toEqual([['/stuff/app', request.context]]);
  expect(request.dockerfile).toBe(`${request.context}/Other`);
  expect(Object.fromEntries(request.contexts)).toEqual({
    inner: `${request.context}/inner`,
    image: 'docker-image://a',
  });
  const remote = translate('https://example.test/a.git', { dockerfile: 'Other' });
  expect(remote.request).toMatchObject({ context: 'https://example.test/a.git', dockerfile: 'Other' });
});
