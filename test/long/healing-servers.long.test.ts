import { existsSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { unmet } from '../support/needs.ts';

const library = ['x86_64', 'aarch64']
  .map((cpu) => `/usr/lib/${cpu}-linux-gnu/faketime/libfaketimeMT.so.1`)
  .find(existsSync);
const skip = unmet(
  whyNoContainers(),
  whyNoKubectl(),
  whyNoProgram('etcd'),
  library ? undefined : 'libfaketime is not installed',
);

/** etcd, containerd and kubectl keep the real clock. They accept the renewed certificates, which are valid from 1970. */
const LATER = `LD_PRELOAD=${library} FAKETIME=+400d FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 FAKETIME_DISABLE_SHM=1 NO_FAKE_STAT=1`;
const MEMBER = '/var/lib/skiff/etcd-member/data/member';
const POD = `---
{apiVersion: v1, kind: Pod, metadata: {name: app}, spec: {nodeName: pi, terminationGracePeriodSeconds: 1,
  containers: [{name: main, image: "${busyboxImageName}", command: [sleep, '9999']}]}}`;

const soon = (machine: Machine, script: string) =>
  eventually(() => machine.sh(`sleep 2; ${script}`), { withinMs: 150_000 });

describe.skipIf(skip)('three servers and a joined node', { timeout: 600_000 }, () => {
  let lan: Lan;
  let a: Machine, b: Machine, c: Machine, pi: Machine;
  const expectThreeMembers = () => soon(a, `test $(skiff etcd members -o json | grep -c '"healthy"') = 3`);
  const expectWorkingPod = (server: Machine) =>
    soon(server, 'timeout 20 kubectl exec app -- nslookup kubernetes.default.svc.cluster.local');

  beforeAll(async () => {
    lan = await Lan.create();
    [a, b, c, pi] = [await lan.add('a'), await lan.add('b'), await lan.add('c'), await lan.add('pi')];
    await a.sh('skiff up --ha');
    for (const server of [b, c]) await server.join(a, 'server');
    await pi.join(a, 'agent');
    await copyBusybox(pi);
    await pi.sh('skiff image load busybox.tar');
    await a.sh('kubectl apply -f -', POD);
    await expectWorkingPod(a);
  }, 600_000);
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') for (const machine of lan.machines) console.log(machine.logs(6));
  });
  afterAll(() => lan?.[Symbol.asyncDispose]());

  test('replace a hung etcd that has lost its pid files', async () => {
    await b.sh(`pid=$(cut -d' ' -f1 /run/skiff/etcd.pid.command); rm /run/skiff/etcd.pid*; kill -STOP $pid`);
    await soon(a, `kubectl get events | grep 'node/b .*etcd has stopped (it was killed after 30 s'`);
    await expectThreeMembers();
    expect([await b.sh('pgrep -cx etcd'), await a.sh('kubectl get events | grep -c EtcdExited')]).toEqual(['1', '1']);
  });

  test.for([
    ['database', `truncate -s 8192 ${MEMBER}/snap/db`],
    [
      'write-ahead log',
      `skiff down; for file in ${MEMBER}/wal/*.wal; do echo garbage 1<>$file; done; skiff up 2>&1 | tee /dev/stderr | grep -e --repair`,
    ],
  ] as const)("repair one member's %s", async ([, damage]) => {
    await c.sh(damage);
    expect(await c.sh('skiff up --repair')).toContain('The damaged data is kept');
    await expectThreeMembers();
    expect(await c.sh('skiff up --repair')).toContain('Nothing to repair');
  });

  test("restore the node's credentials, and repair its containerd", async () => {
    const files = '/var/lib/skiff/agent/{kubelet.kubeconfig,pki/kubelet-{client,server}-current.pem}';
    await pi.sh(`sha256sum ${files} >sums; truncate -s 100 ${files}`);
    await soon(pi, 'sha256sum -c sums');
    await pi.sh('truncate -s 8192 /var/lib/skiff/containerd/root/*/metadata.db');
    expect(await pi.sh('skiff up --repair; skiff image load busybox.tar')).toContain('The damaged data is kept');
    await expectWorkingPod(a);
  });

  test('start after 400 days switched off', async () => {
    await Promise.all(lan.machines.map((machine) => machine.powerOff()));
    for (const machine of lan.machines) await machine.powerOn();
    expect(await a.refusal(`${LATER} skiff up`)).toContain('becomes ready when etcd has a quorum');
    for (const machine of [b, pi, c, a]) await machine.sh(`${LATER} skiff up`);
    for (const server of [a, b, c]) await expectWorkingPod(server);
    for (const machine of lan.machines) await soon(machine, `${LATER} skiff status >&2`);
    await pi.sh(`openssl x509 -checkend ${700 * 86_400} -in /var/lib/skiff/agent/pki/kubelet-client-current.pem`);
  });
});
