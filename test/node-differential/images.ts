/** The images of the test. Each has the scripts of `image/` under /.probe, where no volume covers them. */

import { readFileSync } from 'node:fs';
import type { TarEntry } from '../../src/lib/fs/tar.ts';
import { type OciImage, packImage } from '../../src/node/container-runtime/oci/image.ts';
import { hostMachine } from '../../src/node/container-runtime/pause/image.ts';

export const RUN = '/.probe/run.sh';
export const CALL = '/.probe/call.sh';

const variants = {
  root: {},
  numeric: { user: '1001', workingDir: '/home' },
  named: { user: 'app' },
  group: { user: '1001:2000' },
} satisfies Record<string, Partial<OciImage>>;

/** Nothing listens on that port, so a pull fails at once. */
export const imageName = (variant: keyof typeof variants | 'missing'): string => `localhost:1/probe:${variant}`;

export function packImages(): Promise<{ name: string; id: string; archive: Buffer }[]> {
  const file = (path: string, data: Buffer, mode = 0o755): TarEntry => ({ path, type: 'file', mode, data });
  const files: TarEntry[] = [
    ...['.probe', 'etc', 'home', 'var', 'run'].map((path): TarEntry => ({ path, type: 'directory', mode: 0o755 })),
    { path: 'var/run', type: 'symlink', target: '../run' },
    file('.probe/busybox', readFileSync('/bin/busybox')),
    ...['run.sh', 'respond.sh', 'call.sh'].map((name) =>
      file(`.probe/${name}`, readFileSync(`${import.meta.dirname}/image/${name}`)),
    ),
    file('etc/passwd', Buffer.from('root:x:0:0::/root:/bin/sh\napp:x:1001:1002::/home:/bin/sh\n'), 0o644),
    file('etc/group', Buffer.from('root:x:0:\napp:x:1002:\nextra:x:50:app\n'), 0o644),
  ];
  const shared = { architecture: hostMachine(), entrypoint: [RUN], cmd: ['exit=0'], env: ['FROM_IMAGE=1'], files };
  return Promise.all(
    Object.entries(variants).map(async ([tag, more]) => {
      const name = `localhost:1/probe:${tag}`;
      const archive = await packImage({ ...shared, ...more, name });
      const id = /"config":\{[^}]*"digest":"(sha256:\w+)"/.exec(archive.toString('latin1'))?.[1];
      if (!id) throw new Error(`the archive of ${name} has no manifest`);
      return { name, id, archive };
    }),
  );
}
