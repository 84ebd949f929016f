import { expect, test } from 'vitest';
import { baseImages, flagsForVersion, passBuildArgs, ulimitFlags } from './image-build.ts';

test('finds base images in FROM with flags or ARG values, and in COPY --from', () => {
  const dockerfile =
    'ARG TAG=1\r\nARG BASE="a"\r\nFROM --platform=linux $BASE:$TAG AS x\r\n# FROM no\r\nfrom b\r\nCOPY --from=c:2 / /';
  expect(baseImages(dockerfile, new Map([['TAG', '3']]))).toEqual(['a:3', 'b', 'c:2']);
});

test('build arguments stay out of the command line, unless they would configure buildah', () => {
  expect(passBuildArgs(new Map(Object.entries({ TOKEN: 'secret', PATH: '/x' })))).toEqual({
    flags: ['--build-arg=TOKEN', '--build-arg=PATH=/x'],
    env: { TOKEN: 'secret' },
  });
});

test('selects pull flags by buildah version, and rejects versions that are too old', () => {
  const flags = (version: string, request = {}) =>
    flagsForVersion(`buildah version ${version} (image-spec 1.0.1)`, request);
  expect([flags('1.23.1'), flags('1.23.1', { pull: true })]).toEqual([['--pull=false'], ['--pull-always']]);
  expect([flags('1.24.0'), flags('1.39.3', { pull: true })]).toEqual([['--pull=missing'], ['--pull=always']]);
  expect(() => flags('1.19.6')).toThrow('buildah 1.19.6 is too old: upgrade it to 1.23 or later');
  expect(() => flags('1.23.1', { contexts: new Map([['a', 'b']]) })).toThrow('build contexts: upgrade it to 1.27');
});

test('asks buildah for no higher limits than this process has', () => {
  const limits = 'Max processes   unlimited   unlimited   processes\nMax open files   1024   20000   files\n';
  expect(ulimitFlags(limits)).toEqual(['--ulimit=nofile=20000:20000']);
  expect(ulimitFlags(limits.replace('20000', '1048576'))).toEqual([]);
});
