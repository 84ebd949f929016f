/** Runs in the node's namespace, with mounts of its own: one implementation, which gets each State from the parent. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { deepEqual } from '../../src/kube/schema/json/equal.ts';
import type { State } from './generate.ts';
import { createNodes, emptyState, writeState } from './objects.ts';
import { serve } from './rpc.ts';

execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', '/run']);
const dir = mkdtempSync('/run/node-');
const [, , kubeProxy] = process.argv;
const implementation = kubeProxy
  ? await (await import('./peer.ts')).peer(dir, kubeProxy)
  : await (await import('./skiff.ts')).skiff(dir);
await createNodes(implementation.client);
let stop = await implementation.start();
let current = emptyState;

serve(async (state: State) => {
  if (state.restart) await stop();
  if (!deepEqual(current.hostPorts, state.hostPorts))
    implementation.changeHostPorts?.(current.hostPorts, state.hostPorts);
  await writeState(implementation.client, current, state);
  current = state;
  if (state.restart) stop = await implementation.start();
  return true;
});
