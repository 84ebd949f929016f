// `skiff up --ha`, a second server, and its retirement.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { unmet, whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { statefulSet } from '../support/hosts/workloads/stateful.ts';

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoProgram('etcd')))(
  'two servers',
  { timeout: 400_000 },
  () => {
    let lan: Lan;
    let a: Machine;
    let b: Machine;

    beforeAll(async () => {
      lan = await Lan.create();
      [a, b] = [await lan.add('a'), await lan.add('b')];
      await Promise.all([a, b].map(copyBusybox));
    });
    afterAll(() => lan?.[Symbol.asyncDispose]());

    test('up --ha moves the objects into etcd, and a server that joins has them', async () => {
      await a.sh('skiff up; kubectl create configmap early --from-literal=key=value; skiff up --ha');
      await b.join(a, 'server');
      expect(await b.sh('kubectl get configmap early -o jsonpath={.data.key}')).toBe('value');
    });

    test('a retired server gives up its volume, its vote and its credentials', async () => {
      for (const machine of [a, b]) await machine.sh('skiff image load busybox.tar');
      await a.sh(
        `kubectl cordon a; kubectl apply -f -; kubectl rollout status sts/db --timeout=120s
      kubectl exec db-0 -- sh -c 'echo kept >/data/file'; kubectl uncordon a`,
        statefulSet,
      );
      await b.sh('cp /var/lib/skiff/admin.kubeconfig stolen');
      const withOldKey = `kubectl --kubeconfig stolen --server https://${a.address}:6443 --insecure-skip-tls-verify get nodes -o name`;
      expect(await b.sh(withOldKey)).toBe('node/a\nnode/b');
      expect(await a.refusal('skiff node retire b --yes')).toContain('the volume default/data-db-0 on b');

      await a.sh('skiff node retire b --yes --move-volumes-to a');
      expect(await b.refusal(withOldKey)).toMatch(/Unauthorized|must be logged in/);
      await b.powerOff();
      expect(await a.sh('kubectl create configmap late >&2; kubectl get nodes -o name')).toBe('node/a');
      expect(await eventually(() => a.sh('kubectl exec db-0 -- cat /data/file'), { withinMs: 120_000 })).toBe('kept');
    });
  },
);
