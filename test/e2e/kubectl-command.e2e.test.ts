import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { listen } from '../support/haproxy.ts';

const launcher = join(import.meta.dirname, '../../dist/skiff.mjs');
const KUBECTL = `#!/bin/sh
trap 'echo terminated; exit 7' TERM
printf '[%s]' "$@"
read -r line
echo "$line" >&2
exit 3
`;
const home = mkdtempSync(join(tmpdir(), 'skiff-kubectl-'));
const mirror = createServer(({ url }, out) => out.end(url?.endsWith('.sha256') ? hash('sha256', KUBECTL) : KUBECTL));
const env = { HOME: home, PATH: home, SKIFF_KUBECTL_MIRROR: `http://127.0.0.1:${await listen(mirror)}` };
afterAll(() => {
  mirror.close();
  rmSync(home, { recursive: true });
});

const start = (...args: string[]) => spawn(process.execPath, [launcher, 'kubectl', ...args], { env });

test('passes arguments, standard streams and the exit code through, also from a script named kubectl', async () => {
  const wrapper = join(home, 'kubectl');
  writeFileSync(wrapper, `#!/bin/sh\nexec '${process.execPath}' '${launcher}' kubectl "$@"\n`, { mode: 0o755 });
  const child = spawn(wrapper, ['--help', '-V', 'exec', '--name', 'a b', '', '--', 'ls', '--'], { env });
  child.stdin.end('input\n');
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  rmSync(wrapper);
  expect({ stdout, code }).toEqual({ stdout: '[--help][-V][exec][--name][a b][][--][ls][--]', code: 3 });
  expect(stderr).toMatch(/^No kubectl 1.32 or newer is on PATH. Downloading v1.36.0 to .*\ninput\n$/);
});

test.each([
  ['SIGTERM', 7],
  ['SIGHUP', 129],
] as const)('passes %s on and exits with %d', async (signal, expected) => {
  const child = start('proxy');
  await once(child.stdout, 'data');
  child.kill(signal);
  expect(await once(child, 'exit')).toEqual([expected, null]);
});
