import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { grantPath, readGrants } from './grants.ts';
import { locateGranted, projectDirOf, refuseOthersPaths } from './host-paths.ts';

it('keeps a project directory from pods, except what --mount shares', () => {
  const shares = { projectDirs: ['/home/dev'], mounts: ['/home/dev/data'], home: '/home/dev' };
  const paths = ['/home/dev', '/home/dev/.ssh', '/home/dev/data/a', '/home/devs', '/home'];
  expect(paths.filter((path) => projectDirOf(shares, path))).toEqual(['/home/dev', '/home/dev/.ssh']);
});

it('grants a path and what is below it to one namespace, and follows its symlinks', () => {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'skiff-grants-')));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const [dataDir, real, link] = [join(home, 'data'), join(home, 'real'), join(home, 'link')];
  mkdirSync(real);
  symlinkSync(real, link);
  grantPath(dataDir, 'app', `${link}/`);
  const locate = (namespace: string, path: string) => locateGranted(readGrants(dataDir, namespace), path, home);
  expect(locate('app', join(link, 'a/b'))).toEqual({ root: real, rest: 'a/b' });
  expect(() => locate('other', link)).toThrow(`--mount ${link}`);
  for (const path of [home, `${link}ed`]) expect(() => locate('app', path)).toThrow('only what their Compose project');
});

it("refuses every way into the projects' mounts, except within a pod's own", async () => {
  const run = realpathSync(mkdtempSync(join(tmpdir(), 'skiff-hidden-')));
  onTestFinished(() => rmSync(run, { recursive: true }));
  const hidden = join(run, 'hidden');
  const [own, other] = [join(hidden, 'own'), join(hidden, 'other')];
  for (const dir of [own, other]) mkdirSync(dir, { recursive: true });
  symlinkSync(other, join(run, 'link'));
  symlinkSync('../other', join(own, 'out'));
  const check = (path: string, root?: string) => refuseOthersPaths(path, root, hidden);
  for (const [path, root] of [
    [hidden],
    [other],
    [join(run, 'link/new')],
    [other, run],
    [join(own, 'out'), own],
  ] as const)
    await expect(check(path, root)).rejects.toThrow('only their own pods');
  for (const [path, root] of [[run], [join(run, 'file'), run], [join(own, 'a/b'), own]] as const)
    await expect(check(path, root)).resolves.toBeUndefined();
});
