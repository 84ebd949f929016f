import { mkdir, open, symlink } from 'node:fs/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { scratchMount } from '../../../test/support/hosts/mount-testing.ts';
import { unmet, whyNoNamespaces } from '../../../test/support/hosts/requirements.ts';
import { mount, mountTmpfs, unmountBelow } from './mount.ts';
import { mountOf, mountsBelow } from './mount-table.ts';

describe.skipIf(unmet(whyNoNamespaces()))('mounts', () => {
  let dir: string;
  const points = async (path = '') => (await mountsBelow(dir + path)).map((m) => m.point.slice(dir.length)).sort();
  const tmpfs = async (path: string) => {
    await mkdir(dir + path, { recursive: true });
    await mount('-t', 'tmpfs', 'tmpfs', dir + path);
  };
  beforeEach(async () => {
    dir = await scratchMount();
  });

  it('finds mounts through symlinks, but not siblings or covered mounts', async () => {
    for (const path of ['/a/b/covered', '/a', '/a/b/c', '/a/bc']) await tmpfs(path);
    await symlink('a', `${dir}/link`);
    expect(await points('/link/b/')).toEqual(['/a/b/c']);
    expect(await mountOf(`${dir}/link/b/covered`)).toMatchObject({ point: `${dir}/a`, type: 'tmpfs', shared: false });
  });

  it('mounts a tmpfs as mount(8) does, with the first options that the kernel accepts', async () => {
    for (const name of ['call', 'program']) await mkdir(`${dir}/${name}`);
    await mountTmpfs(`${dir}/call`, ['size=4096,unknown', 'size=8192', 'size=16384']);
    await mount('-t', 'tmpfs', '-o', 'size=8192', 'tmpfs', `${dir}/program`);
    const { type, source, options } = (await mountOf(`${dir}/program`)) ?? {};
    expect(options).toContain('size=8k');
    expect(await mountsBelow(`${dir}/call`)).toMatchObject([{ type, source, options }]);
  });

  it('says why a tmpfs cannot be mounted', async () => {
    await expect(mountTmpfs(`${dir}/missing`, ['size=4096'])).rejects.toThrow('mount point does not exist');
  });

  it('unmounts stacked, covered and busy mounts', async () => {
    for (const path of ['/a/b', '/a', '/a', '/a/c', '/busy']) await tmpfs(path);
    const handle = await open(`${dir}/busy/file`, 'w');
    await unmountBelow(dir, { keepSelf: true });
    await handle.close();
    expect(await points()).toEqual(['']);
  });

  it('keeps a host mount that propagated into a bind mount', async () => {
    await mount('--make-shared', dir);
    for (const name of ['host', 'pod']) await mkdir(`${dir}/${name}`);
    await mount('--bind', `${dir}/host`, `${dir}/pod`);
    await tmpfs('/host/disk');
    expect(await points('/pod')).toEqual(['/pod', '/pod/disk']);
    await unmountBelow(`${dir}/pod`);
    expect(await points()).toEqual(['', '/host/disk']);
  });
});
