import { setTimeout as sleep } from 'node:timers/promises';
import { leases } from '../../api/coordination/v1.gen.ts';
import { nodes } from '../../api/core/v1.gen.ts';
import { isNotFound } from '../../api/errors.ts';
import type { Client } from '../../client/client.ts';
import { messageOf } from '../../utils/message-of.ts';
import { commandFor } from '../data-dir/invocation.ts';
import type { Component } from '../data-dir/layout.ts';
import { logFile } from '../data-dir/log-files.ts';
import { withClient } from '../pki/connect.ts';
import { componentTitles, type Installation, nodeIdentity } from '../supervisor/installation.ts';
import { componentState } from '../supervisor/supervision.ts';
import { failureMessage, recentLines } from './log-reader.ts';

const deadlinesMs = { server: 60_000, agent: 120_000 } as const;
const POLL_MS = 50;
/** One crash may be bad luck; a third start is a crash loop. */
const MAX_STARTS = 2;

/** A component exited for good, or keeps crashing. */
export class StartError extends Error {
  override name = 'StartError';
}

export interface Start {
  /** Milliseconds since the epoch; 0 if it was running already. */
  readonly time: number;
  /** Size of its log before. */
  readonly logSize: number;
}

/** Waits until a component is ready. Throws a StartError as soon as waiting is pointless. */
export async function waitUntilReady(
  installation: Installation,
  component: Component,
  start: Start,
  detail: (text: string) => void,
): Promise<void> {
  const { paths } = installation;
  const title = componentTitles[component];
  const logs = `Log: ${commandFor(paths, `logs ${component}`)}`;
  const lastMessage = () => failureMessage(recentLines(logFile(paths, component), start.logSize)).replace(/\.$/, '');
  const deadline = performance.now() + deadlinesMs[component];
  const pids = new Set<number>();
  for (;;) {
    const { mode, pid } = await componentState(paths, component);
    if (pid !== undefined) pids.add(pid);
    if (mode === 'stopped' || pids.size > MAX_STARTS)
      throw new StartError(`The ${title} failed to start: ${lastMessage()}. ${logs}`);
    const problem = await whyNotReady(installation, component, start.time);
    if (problem === undefined) return;
    if (performance.now() > deadline) {
      throw new Error(
        `The ${title} is not ready after ${deadlinesMs[component] / 1000} s: ${problem}. Last message: ${lastMessage()}. ${logs}`,
      );
    }
    detail(component === 'server' ? 'waiting for /readyz' : problem);
    await sleep(POLL_MS);
  }
}

async function whyNotReady(installation: Installation, component: Component, since: number) {
  try {
    if (component === 'server') {
      await withClient(installation.paths.adminKubeconfig, (client) => client.raw('/readyz'));
      return undefined;
    }
    const { name, kubeconfig } = nodeIdentity(installation);
    if (!kubeconfig) return 'the node has no credentials';
    const credentials = installation.settings ? installation.paths.adminKubeconfig : kubeconfig;
    return await withClient(credentials, (client) => whyNodeNotReady(client, name, since));
  } catch (error) {
    return isNotFound(error) ? 'the node has not registered yet' : messageOf(error);
  }
}

/** The Ready condition may date from before a restart; the lease shows that this agent is alive. */
async function whyNodeNotReady(client: Client, name: string, since: number): Promise<string | undefined> {
  const lease = await client.resource(leases).get('kube-node-lease', name);
  if (Date.parse(lease.spec.renewTime ?? '') < since) return 'the node has not renewed its lease yet';
  const node = await client.resource(nodes).get('', name);
  const ready = node.status.conditions?.find((c) => c.type === 'Ready');
  if (ready?.status !== 'True') return ready?.message ?? 'the node has not posted its status yet';
  const tainted = node.spec.taints?.some((taint) => taint.key === 'node.kubernetes.io/not-ready');
  return tainted ? 'the node still has the not-ready taint' : undefined;
}
