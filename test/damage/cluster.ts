import * as v from 'valibot';
import { validateJson } from '../../src/lib/validate.ts';
import { eventually } from '../support/eventually.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { SHORT_PRESSURE } from '../support/hosts/short-pressure.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { applicationOn, Judge } from './application.ts';

/** Small, so that they can be filled. */
const OWN_DISKS = `truncate -s 600M disk; mkfs.ext4 -qm0 -N 20000 disk; mount -o loop disk /var/lib
  mount -o remount,size=64m,nr_inodes=10000 /run; mkdir saved; echo '${SHORT_PRESSURE}' >kubelet.yaml`;

export type DamageCluster = Awaited<ReturnType<typeof startCluster>>;

/** A server with a node, and a joined node, each with an instance of the application. */
export async function startCluster() {
  const lan = await Lan.create();
  // After a signal, its handler and the failing trial both clean up.
  let removal: Promise<void> | undefined;
  const remove = () => (removal ??= lan[Symbol.asyncDispose]());
  try {
    const [server, agent] = [await lan.add('one'), await lan.add('two')];
    for (const machine of lan.machines) await Promise.all([machine.sh(OWN_DISKS), copyBusybox(machine)]);
    await server.sh('skiff up --kubelet-config kubelet.yaml');
    await agent.join(server, 'agent', '--kubelet-config kubelet.yaml');
    for (const machine of lan.machines) await machine.sh('skiff image load busybox.tar');
    await server.sh('kubectl apply -f -', applicationOn('one') + applicationOn('two'));
    const judge = new Judge(server);
    const requireWorking = (machine: Machine) => judge.requireWorking(machine, machine === server ? agent : server);
    await eventually(() => requireWorking(agent), { withinMs: 180_000 });
    return { server, agent, requireWorking, [Symbol.asyncDispose]: remove };
  } catch (error) {
    await remove();
    throw error;
  }
}

const reportSchema = v.object({
  checks: v.array(v.object({ name: v.string(), message: v.string(), remedy: v.optional(v.string(), '') })),
});

/** The first thing that a failing `skiff status` says. Undefined if it exits 0. */
export async function complaintOf(machine: Machine): Promise<string | undefined> {
  const { code, stdout, stderr } = await machine.attempt('skiff status -o json');
  if (code === 0) return undefined;
  const [first] = stdout ? validateJson(reportSchema, stdout).checks : [];
  return first ? `${first.name}: ${first.message}\n${first.remedy}` : stderr.trim();
}
