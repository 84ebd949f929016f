import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { describe, expect, it, onTestFinished } from 'vitest';
import { exampleRecord } from '../../../../test/support/driver-record.ts';
import { writeDriverRecord } from '../../../machine/data-dir/driver-record.ts';
import { claimDataDir } from '../../../machine/data-dir/ownership.ts';
import { clusterPaths } from '../../../machine/data-dir/paths.ts';
import { tokenCommand } from '../commands/token.ts';
import { composeCommand } from '../compose/command.ts';
import { addClusterSelection } from '../flags/cluster.ts';
import { lineage } from '../flags/lineage.ts';
import { createProgram } from '../program.ts';
import { commandLine, recordOptions } from './command-line.ts';
import { mountPath, nodeUpArgs } from './create.ts';
import { routeOf } from './routes.ts';

const leaves = (command: Command): Command[] =>
  command.commands.length > 0 ? command.commands.flatMap(leaves) : [command];

it('has a route for every command that takes a data directory', () => {
  const paths = leaves(createProgram())
    .filter(({ options }) => options.some(({ long }) => long === '--data-dir'))
    .map((command) => lineage(command).map((one) => one.name()));
  expect(paths.length).toBeGreaterThan(50);
  expect(paths.filter((path) => !routeOf(path))).toEqual([]);
});

describe('for a cluster in a container', () => {
  const dataDir = () => {
    const dir = mkdtempSync(join(tmpdir(), 'skiff-driver-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    writeDriverRecord(dir, exampleRecord);
    return dir;
  };

  it.each(['service install', 'token create', 'server', 'agent'])(
    '"%s" refuses to act on the host',
    async (command) => {
      const run = createProgram().parseAsync([...command.split(' '), '--data-dir', dataDir()], { from: 'user' });
      await expect(run).rejects.toThrow(`"skiff ${command}" is not available`);
    },
  );

  it('no native component claims the data directory', () => {
    expect(() => claimDataDir(clusterPaths(dataDir()), 'server')).toThrow('runs in a container');
  });
});

it.each([
  ['token create --ttl 5m --name b --description=--name', 'token create --ttl=5m --description=--name --'],
  [
    'compose -f a.yaml -f - up -Vd --data-dir x -p p web',
    'compose --file=/node/a.yaml --file=- up --renew-anon-volumes --detach --project-name=p -- web',
  ],
])('passes "%s" on as it was typed, without the cluster', async (typed, expected) => {
  const program = new Command().enablePositionalOptions().addCommand(tokenCommand()).addCommand(composeCommand());
  addClusterSelection(program);
  recordOptions(program);
  program.hook('preAction', (_, action) => {
    throw commandLine(action, { path: (path) => `/node/${path}` }).join(' ');
  });
  await expect(program.parseAsync(typed.split(' '), { from: 'user' })).rejects.toBe(expected);
});

it.each([
  ['~/src', '/users/jo/src'],
  ['~', '/users/jo'],
  ['~src', '/config/~src'],
  ['', ''],
  ['/var/run/docker.sock', '/var/run/docker.sock'],
])('reads the mount "%s"', (given, expected) => {
  expect(mountPath(given, '/config', '/users/jo')).toBe(expected);
});

it('translates the files in the flags of up', () => {
  const settings = {
    nodes: 3,
    securePort: 1,
    nodeName: 'a',
    agentFlags: ['registry-ca=r:5000=/ca', 'resolv-conf=', 'max-pods=5'],
  };
  expect(nodeUpArgs(settings, (path) => `/node${path}`)).toEqual([
    '--nodes=3',
    '--node-name=a',
    '--agent-flag=registry-ca=r:5000=/node/ca',
    '--agent-flag=resolv-conf=',
    '--agent-flag=max-pods=5',
  ]);
});
