import { chmod, mkdir } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

/** `mkdir -p` whose new directories get exactly `mode`, whatever the umask. Existing ones are left alone. */
export async function makeDirectories(path: string, mode: number): Promise<void> {
  let dir = resolve(path);
  const first = await mkdir(dir, { recursive: true, mode });
  for (; first !== undefined && dir.length >= first.length; dir = dirname(dir)) await chmod(dir, mode);
}
