// Changes each setting of the table on a running cluster, sees its effect, and takes it back.
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import { eventually } from '../support/eventually.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { Cluster, PODS, podWith } from './every-setting/cluster.ts';
import type { Probe } from './every-setting/probe.ts';
import { oneCpu } from './every-setting/probes/kubelet.ts';
import { type Case, cases, changeOf, needsOf, roundsOn, undoStepOf } from './every-setting/rounds.ts';
import { merged } from './every-setting/state.ts';

async function expectEffects(cluster: Cluster, round: readonly Case<Probe>[], when: string, expected: boolean) {
  const failures: string[] = [];
  const check = ({ setting, entry }: Case<Probe>) =>
    eventually(async () => expect(await entry.isEffective(cluster)).toBe(expected), { withinMs: 20_000 }).catch(
      (error: unknown) => failures.push(`${setting.name} ${when}: ${messageOf(error)}`),
    );
  await Promise.all(round.filter(({ entry }) => !entry.isSerial).map(check));
  for (const one of round) if (one.entry.isSerial) await check(one);
  expect.soft(failures.join('\n')).toBe('');
  await cluster.expectWitnessesUndisturbed();
}

const whyNot = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('etcd', 'curl', 'openssl', 'ss', 'wg');

describe.skipIf(whyNot).each(['embedded', 'etcd'] as const)('on the %s store', (store) => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.create();
    await cluster.start(store);
  });
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') console.log(cluster.machine.logs(5));
  });
  afterAll(() => cluster?.remove());

  const state = () =>
    cluster.sh('cat /var/lib/skiff/cluster.json /run/skiff/server.pid.command /run/skiff/agent.pid.command');

  for (const { component, setting, entry } of cases) {
    if (!('to' in entry) || (entry.store ?? 'embedded') !== store) continue;
    test(`${store} switch: ${setting.name} of the ${component}`, async () => {
      const expectEffect = (expected: boolean) =>
        eventually(async () => expect(await entry.isEffective(cluster)).toBe(expected), { withinMs: 40_000 });
      await entry.prepare?.(cluster);
      await expectEffect(false);
      if (entry.needsNewPods) {
        const before = await state();
        expect(await cluster.machine.refusal(`skiff up --max-pods 9 ${entry.to}`)).toContain(entry.needsNewPods);
        expect(await state()).toBe(before);
        await cluster.expectWitnessesUndisturbed();
      }
      const flag = entry.needsNewPods ? '--recreate-pods' : '';
      if (entry.unsupported) {
        expect(await cluster.machine.refusal(`skiff up ${entry.to} ${flag}`)).toContain(entry.unsupported);
        await cluster.expectWitnessesUndisturbed();
        return;
      }
      await cluster.sh(`skiff up ${entry.to} ${flag}`);
      await expectEffect(true);
      await cluster.sh(`skiff up ${entry.back} ${flag}`);
      await expectEffect(false);
      if (entry.needsNewPods) await cluster.startWitnesses(store);
      await cluster.expectWitnessesUndisturbed();
    });
  }

  // One node is enough for these.
  if (store === 'etcd') {
    test('a container that loses its exclusive CPU gets its CPU limit', async () => {
      const limit = () =>
        cluster.sh(
          'kubectl exec released -- sh -c "cat /sys/fs/cgroup/cpu.max || cat /sys/fs/cgroup/cpu*/cpu.cfs_quota_us"',
        );
      await cluster.moveTo(
        new Map([
          ['--agent-flag cpu-manager-policy', ['static']],
          ['--agent-flag reserved-cpus', ['0']],
        ]),
      );
      await cluster.json(PODS, { body: podWith('released', { nodeName: 'one' }, oneCpu) });
      await eventually(async () => expect(await limit()).toMatch(/^(max|-1)/));
      await cluster.moveTo(new Map());
      await eventually(async () => expect(await limit()).toMatch(/^100000/));
      await cluster.json(`${PODS}/released`, { method: 'DELETE' });
    });

    test('a value that cannot be applied is refused with nothing touched', async () => {
      const before = await state();
      for (const { setting, entry } of cases) {
        if (!('refused' in entry)) continue;
        const said = await cluster.machine.refusal(`skiff up --max-pods 9 ${entry.refused}`);
        expect.soft(said.toLowerCase(), entry.refused).toContain((entry.message ?? setting.reason)?.toLowerCase());
        expect(await state(), entry.refused).toBe(before);
      }
      await cluster.expectWitnessesUndisturbed();
    });
  }

  const rounds = roundsOn(store).map((round, i) => ({
    round,
    title: `${store} round ${i + 1}: ${round.map(({ setting }) => setting.name).join(' ')}`,
  }));
  for (const { round, title } of rounds)
    test(title, async () => {
      const before = merged(...round.map(needsOf));
      for (const { entry } of round) await entry.prepare?.(cluster);
      await cluster.moveTo(before);
      await expectEffects(cluster, round, 'before the change', false);
      await cluster.moveTo(merged(before, ...round.map(changeOf)));
      await expectEffects(cluster, round, 'after the change', true);
      if (round.some(({ entry }) => entry.isPermanent)) return;
      await cluster.moveTo(merged(before, ...round.map(changeOf), ...round.map(undoStepOf)));
      await cluster.moveTo(before);
      await expectEffects(cluster, round, 'after its removal', false);
    });
});
