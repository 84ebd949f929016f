import { gunzipSync } from 'node:zlib';
import { Profile } from 'pprof-format';
import { expect, test } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { encodePprof } from './pprof.ts';
import { serveProfiling } from './profiling.ts';

function ask(url: string) {
  const [clock, client] = [new FakeClock(), new AbortController()];
  const { pathname: path, searchParams: query } = new URL(`/debug/pprof${url}`, 'https://server');
  const page = serveProfiling({ path, query, signal: client.signal, clock });
  const text = page.then(({ status, body }) => `${status} ${Buffer.from(body)}`);
  return { clock, client, page, text, started: () => expect.poll(() => clock.pending, { timeout: 30_000 }).toBe(1) };
}

/** Each sample as its values and its function names, the innermost first. */
function stacks(bytes: Uint8Array): string[] {
  const { sample, function: functions, stringTable } = Profile.decode(bytes);
  const nameOf = (id: number | bigint) => stringTable.strings[Number(functions.find((one) => one.id === id)?.name)];
  return sample.map(({ value, locationId }) => [...value, ...locationId.map(nameOf)].join(' '));
}

function burnCpu(): void {
  const before = process.cpuUsage();
  while (process.cpuUsage(before).user < 200_000) Array.from({ length: 10_000 }, Math.random).sort();
}

test('a profile names the function that used the CPU, and lasts 30 seconds by default', async () => {
  const { clock, page, started } = ask('/profile');
  await started();
  burnCpu();
  await clock.advance(29_999);
  expect(clock.pending).toBe(1);
  await clock.advance(1);
  expect(stacks(gunzipSync((await page).body)).join('\n')).toContain(' burnCpu ');
});

test('one profile runs at a time, and ends when its client leaves', async () => {
  for (let round = 0; round < 2; round++) {
    const first = ask('/profile?seconds=300');
    await first.started();
    expect(await ask('/profile?seconds=1').text).toMatch(/^500 Another CPU profile/);
    first.client.abort();
    expect(await first.text).toMatch(/^503 /);
  }
});

test.each(['0', '-1', '301', '1.5', 'x'])('seconds=%s is refused', async (seconds) => {
  expect(await ask(`/profile?seconds=${seconds}`).text).toMatch(/^400 .* from 1 to 300\./);
});

test('other paths say what is served', async () => {
  expect(await ask('/').text).toMatch(/^200 Skiff serves only a CPU profile/);
  expect(await ask('/heap').text).toMatch(/^404 Skiff serves only a CPU profile/);
});

test('samples have whole stacks and CPU time, without idle time', () => {
  const node = (id: number, functionName: string, hitCount: number, children: number[] = []) => ({
    id,
    hitCount,
    children,
    callFrame: { functionName, url: 'file:///dist/skiff.pack', scriptId: '1', lineNumber: id, columnNumber: 0 },
  });
  const nodes = [node(1, '(root)', 0, [2, 3, 4]), node(2, '(idle)', 9), node(3, '(garbage collector)', 1)];
  nodes.push(node(4, 'serve', 0, [5]), node(5, '', 2));
  expect(stacks(encodePprof({ nodes, startTime: 0, endTime: 120_000 }, 0, 10_000))).toEqual([
    '1 10000000 [garbage collector]',
    '2 20000000 anonymous@skiff.pack:6 serve',
  ]);
});
