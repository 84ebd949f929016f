import { existsSync, rmSync } from 'node:fs';
import type { NodePlace } from '../../../kube/component-base/addon.ts';
import { run } from '../../../lib/process/run.ts';
import { deleteTableScript } from '../../../node/dataplane/nft.ts';
import { killProxy } from '../haproxy/processes.ts';
import { privateTableOf, proxyDirOf, udpTableOf } from './names.ts';

/** Removes HAProxy, its files and rules from the node. Safe to repeat. */
export async function removeDataPlane(place: NodePlace, { keepRules = false } = {}): Promise<void> {
  const dir = proxyDirOf(place);
  killProxy(dir);
  if (!existsSync(dir)) return;
  const tables = [udpTableOf(place), privateTableOf(place)];
  if (!keepRules) await run('nft', ['-f', '-'], tables.map(deleteTableScript).join(''));
  rmSync(dir, { recursive: true, force: true });
}
