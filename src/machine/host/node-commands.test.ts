import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FakeHost } from '../../../test/support/fake-host.ts';
import { runningMachine } from '../../../test/support/running-machine.ts';
import { claimName } from '../data-dir/cluster-name.ts';
import { claimDataDir } from '../data-dir/ownership.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { claimRunDir } from '../data-dir/run-dir.ts';
import { writeLaunch } from '../supervisor/launch-record.ts';
import { listClusters } from './list.ts';
import { addNodes, healNodes, listNodes, partitionNodes, removeNodes, startNodes, stopNodes } from './node-commands.ts';

test('an agent is sent to a server, and not told to create a cluster', async () => {
  const dataDir = realpathSync(mkdtempSync(join(tmpdir(), 'skiff-nodes-')));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  claimDataDir(clusterPaths(dataDir), 'agent');
  writeLaunch(dataDir, 'agent', { args: ['--node-name', 'two'], cwd: '/' });
  await expect(listNodes(dataDir)).rejects.toThrow('run this on a server');
});

const WORKERS = { nodeCidr: '10.200.0.0/24', workers: [{ name: 'w', index: 2 }] };

test.each([
  [removeNodes, 'w', 'Error: The cluster is stopped'],
  [startNodes, 'w', 'Error: The cluster is stopped'],
  [addNodes, 'x', 'Error: The cluster is stopped'],
  [partitionNodes, 'w', 'Error: Node w is stopped'],
  [healNodes, 'w', 'Error: Node w is stopped'],
  [healNodes, [], 'No partition to heal.'],
  [stopNodes, 'a', 'Error: a is the first node'],
  [stopNodes, ['w', 'x'], 'Error: No node "x" on this machine. The nodes are: a, w.'],
])('%o of %j in a stopped cluster', async (command, names, said) => {
  const host = new FakeHost();
  const { dataDir } = host.setUp(WORKERS).paths;
  expect(await host.log.of(command({ dataDir, progress: host.progress }, [names].flat()))).toContain(said);
});

test('lists the nodes and the cluster, and refuses a taken name and a user', async () => {
  const { host, paths, progress, start, addNode, told, port } = await runningMachine(WORKERS);
  const { dataDir } = paths;
  const rows = async () => (await listNodes(dataDir)).map(({ dataDir: _, ...row }) => Object.values(row).join(' '));
  expect(await rows()).toEqual(['a stopped Ready 192.0.2.1 true', 'w stopped Unknown 10.200.0.2 false']);
  claimName(claimDataDir(paths), 'shop');
  await start();
  claimRunDir(paths);
  await addNode('w', 'False');
  expect(await rows()).toEqual(['a running Ready 192.0.2.1 true', 'w stopped NotReady 10.200.0.2 false']);
  expect(await listClusters()).toEqual([
    { name: 'shop', dataDir, state: 'running', nodes: 2, server: `https://127.0.0.1:${port}` },
  ]);
  expect(await told(addNodes({ dataDir, progress }, ['x', 'w']))).toBe('Error: Node w exists already.');
  host.actAs(1000);
  expect(await told(healNodes({ dataDir, progress }, []))).toContain('needs root');
});
