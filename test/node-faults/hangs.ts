import assert from 'node:assert/strict';
import { eventually } from '../support/eventually.ts';
import { startRegistry } from '../support/hosts/programs/registry.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { podOutcome } from '../support/hosts/workloads/image-pods.ts';
import { PODS } from './api.ts';
import type { FaultRun } from './fault-run.ts';
import type { PluginCall } from './plugins.ts';
import { NODE } from './test-node.ts';

const CAUSES: Readonly<Record<PluginCall, RegExp>> = {
  Allocate: /PluginNotResponding: Device plugin example.com\/widget/,
  PreStartContainer: /PluginNotResponding: PreStartContainer of device plugin example.com\/widget/,
  prepare: /PluginNotResponding: NodePrepareResources of DRA driver gpu.example.com/,
  unprepare: /PluginNotResponding: NodeUnprepareResources of DRA driver gpu.example.com/,
  stage: /PluginNotResponding: CSI driver disks.example.com/,
  publish: /PluginNotResponding: CSI driver disks.example.com/,
  unpublish: /PluginNotResponding: CSI driver disks.example.com/,
  unstage: /PluginNotResponding: CSI driver disks.example.com/,
};

/** Hangs a plugin's call until an event names it and another pod has come and gone. `abandon` deletes the pod meanwhile. */
export async function hangPlugin(run: FaultRun, call: PluginCall, abandon = false): Promise<void> {
  const hang = Promise.withResolvers<void>();
  const disarm = run.node.plugins.during(call, () => hang.promise);
  const pod = run.workload();
  const isTeardown = call.startsWith('un');
  try {
    await pod.create();
    if (isTeardown) await run.healthy(pod).then(() => pod.delete());
    // A pod does not wait until its volume is unstaged, so that event is the Node's.
    const onNode = async () => assert.match((await run.node.api.events(NODE)).join('\n'), CAUSES[call]);
    const reported = call === 'unstage' ? eventually(onNode, { withinMs: 60_000 }) : pod.hasEvent(CAUSES[call]);
    await Promise.all([reported, runPlainPod(run, busyboxImageName)]);
    if (abandon) await pod.delete();
  } finally {
    disarm();
    hang.resolve();
  }
  if (!isTeardown && !abandon) await run.healthy(pod);
  await pod.delete();
  await pod.gone();
  await run.check();
}

/** Freezes a registry under more pulls than the node runs at once. Pulls from another registry must get through. */
export async function hangPulls(run: FaultRun): Promise<void> {
  const { namespace } = run.node.cluster;
  const frozen = await startRegistry(namespace, { port: 5000, plainHttp: true });
  const working = await startRegistry(namespace, { port: 5001, plainHttp: true });
  try {
    frozen.signal('SIGSTOP');
    const pods = Array.from({ length: 6 }, run.workload);
    for (const pod of pods) await pod.create(frozen.image);
    const [deleted, ...kept] = pods;
    for (const pod of pods) await pod.hasEvent(/Pulling/);
    await runPlainPod(run, working.image);
    await Promise.any(pods.map((pod) => pod.hasEvent(/PullStalled: .*192.168.77.2:5000/)));
    await deleted?.delete();
    await deleted?.gone();
    frozen.signal('SIGCONT');
    for (const pod of kept) await run.healthy(pod);
    for (const pod of kept) await pod.delete();
    for (const pod of kept) await pod.gone();
  } finally {
    await Promise.all([frozen.stop(), working.stop()]);
  }
  await run.check();
}

async function runPlainPod({ node, workload }: FaultRun, image: string): Promise<void> {
  const { name } = workload();
  assert.equal(await podOutcome(node.cluster, name, { image }), 'Running');
  await node.api.send('DELETE', `${PODS}/${name}`);
}
