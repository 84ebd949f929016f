import { expect, test } from 'vitest';
import { type Machine, startBestCluster } from './choose.ts';

async function start(usable: string[], facts: Partial<Machine> = {}, exitCode = 0) {
  const [started, said]: [string[], string[]] = [[], []];
  const code = await startBestCluster({
    isDecided: false,
    hasSystemCluster: false,
    problemOf: async (driver) => (usable.includes(driver) ? undefined : `no ${driver}`),
    up(driver = 'stored') {
      started.push(driver);
      return exitCode;
    },
    say: (text) => said.push(text),
    ...facts,
  });
  return { code, started, said: said.join('\n') };
}

const neverAsked = { upWithSudo: () => Promise.reject(new Error('asked for sudo')) };
const declined = { upWithSudo: async () => 'declined' };

test.each([[['native', 'docker']], [['docker', 'podman']], [['podman']]])('takes the first of %j', async (usable) => {
  expect(await start(usable, neverAsked)).toEqual({ code: 0, started: [usable[0]], said: '' });
});

test('simulates last, and gives every reason', async () => {
  const said = expect.stringMatching(/simulated nodes.*no native.*no docker.*no podman.*declined/s);
  expect(await start([], declined)).toEqual({ code: 0, started: ['simulated'], said });
});

test('does not fall back after a failed start', async () => {
  expect(await start(['native', 'docker'], {}, 1)).toMatchObject({ code: 1, started: ['native'] });
  expect(await start([], { upWithSudo: async () => 1 })).toMatchObject({ code: 1, started: [] });
});

test('creates no cluster beside an existing one', async () => {
  expect(await start(['docker'], { ...neverAsked, isDecided: true })).toMatchObject({ started: ['stored'] });
  expect(await start(['docker'], { ...declined, hasSystemCluster: true })).toMatchObject({ code: 1, started: [] });
});
