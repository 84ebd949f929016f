import { statSync } from 'node:fs';
import { join } from 'node:path';
import { asksForNetworks, isMultusPod, WAITING_FOR_MULTUS } from '../../kube/api/contracts/multus.ts';
import type { Pod } from '../../kube/api/core/v1.gen.ts';
import type { Informer } from '../../kube/client/informer.ts';
import { keyOf } from '../../kube/client/store.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { isMultusConfig, readCniConfigs } from './foreign-cni.ts';

/** A DaemonSet creates the next pod only after the old one is gone. */
const REPLACEMENT_MS = 15_000;
/** The runtime reloads its configuration a moment after a file appears. */
const RELOAD_MS = 1000;

/**
 * Returns a function that tells why a pod must wait. Multus deletes its CNI configuration when it stops, and a pod that
 * started then would lack its further interfaces for good. `pods` holds the node's pods.
 */
export function waitForMultus(pods: Informer<Pod>, confDir: string, clock: Clock): (pod: Pod) => string | undefined {
  let deleted: { readonly key: string; readonly at: number } | undefined;
  pods.addHandler({
    onDelete(pod) {
      if (isMultusPod(pod)) deleted = { key: keyOf(pod), at: clock.now() };
    },
  });
  const isInUse = () => {
    const [[name = '', read] = []] = readCniConfigs(confDir);
    const modified = statSync(join(confDir, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
    return isMultusConfig(read?.()) && Math.abs(clock.now() - modified) >= RELOAD_MS;
  };
  const awaited = () => {
    if (!pods.synced) return "the node's pods are not known yet";
    const multus = pods.store.list().find(isMultusPod);
    if (multus) return `its pod ${keyOf(multus)} has not written its CNI configuration`;
    if (deleted && clock.now() - deleted.at < REPLACEMENT_MS) return `its pod ${deleted.key} may be replaced`;
    return undefined;
  };
  return (pod) => {
    const why = asksForNetworks(pod) && !isInUse() && awaited();
    return why ? `${WAITING_FOR_MULTUS} to attach the pod's networks: ${why}` : undefined;
  };
}
