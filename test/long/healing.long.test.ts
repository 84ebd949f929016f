// Damages a running node. The judge is a client of an application behind an Ingress.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { unmet } from '../support/needs.ts';

/** Each instance appends its own ID to the volume, so two at once would interleave. */
const WRITER =
  'id=$(cat /proc/sys/kernel/random/uuid); httpd -p 8080 -h /data; while echo $id | tee -a /data/ids; do sleep 0.5; done';
const APPLICATION = `
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: app},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: app, labels: {app: app}},
  spec: {terminationGracePeriodSeconds: 1, volumes: [{name: data, persistentVolumeClaim: {claimName: app}}],
    containers: [{name: main, image: "${busyboxImageName}", command: [sh, -c, '${WRITER}'],
      volumeMounts: [{name: data, mountPath: /data}]}]}}`;
const [DATA, RUN] = ['/var/lib/skiff/containerd', '/run/skiff/containerd'];
const CONTAINERD = `$(cat ${RUN}/containerd.pid)`;
const HAPROXY = `$(ss -Hltnp 'sport = :80' | grep -oP 'pid=\\K\\d+')`;
const AGENT = `$(cut -d' ' -f1 /run/skiff/agent.pid.command)`;
const PAUSE = `$(find ${DATA} -type f -name pause -path '*/snapshots/*')`;

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoProgram('haproxy')))('a node heals', () => {
  let host: PrivateHost;
  let pods = 0;
  const writers = async () => (await host.sh('set -o pipefail; curl -fsSm5 app.localhost/ids | uniq')).split('\n');

  async function expectWorking(): Promise<void> {
    const pod = `new-${++pods}`;
    await host.sh(`kubectl run ${pod} --image=${busyboxImageName} --restart=Never -- true`);
    const attempt = async () => {
      await host.sh(`kubectl wait --for=jsonpath={.status.phase}=Succeeded pod/${pod} --timeout=10s`);
      expect(await host.sh('timeout 10 kubectl exec app -- true; kubectl logs app --since=5s --tail=1')).toBe(
        (await writers()).at(-1),
      );
    };
    await eventually(attempt, { withinMs: 120_000 });
  }

  beforeAll(async () => {
    host = await PrivateHost.create();
    await copyBusybox(host);
    await host.sh(
      `skiff up; skiff image load busybox.tar; kubectl apply -f -
      kubectl expose pod app --port=8080; kubectl create ingress app --rule='app.localhost/*=app:8080'`,
      `---${APPLICATION}`,
    );
    await expectWorking();
  });
  afterAll(() => host?.remove());

  test.for([
    ['an empty pause program', `for file in ${PAUSE}; do install -m755 /dev/null $file; done`],
    ['a deleted pause program', `rm ${PAUSE}`],
    ["a pod's deleted log directory", `rm -r $(find /var/lib/skiff /var/log -type d -name 'default_app_*')`],
    ['a hung containerd and a hung HAProxy', `kill -STOP ${CONTAINERD} ${HAPROXY}`],
    ['the same, which a new agent finds', `kill -STOP ${CONTAINERD} ${HAPROXY}; kill -9 ${AGENT}`],
    ['a crash of containerd with a corrupt configuration', `echo [ >${DATA}/config.toml; kill -9 ${CONTAINERD}`],
    ['the loss of its pid file and its socket', `rm ${RUN}/containerd.{pid,sock}`],
    ['a crash of HAProxy without its files', `rm -r /run/skiff/ingress; kill -9 ${HAPROXY}`],
  ] as const)('from %s, and the application keeps running', async ([, damage]) => {
    const before = await writers();
    await host.sh(damage);
    await expectWorking();
    expect(await writers()).toEqual(before);
  });

  test('and records the hangs', async () => {
    const events = await host.sh('kubectl get events');
    for (const name of ['containerd', 'HAProxy'])
      expect(events).toContain(`${name} has stopped (it was killed after 30 s`);
  });

  test("from the loss of containerd's run directory, without a second writer", async () => {
    const before = await writers();
    await host.sh(`rm -rf --one-file-system ${RUN} || true`);
    await expectWorking();
    await host.sh('sleep 3');
    expect(await writers()).toEqual([...before, expect.any(String)]);
  });

  test("with the advice for containerd's damaged database, and keeps the volume", async () => {
    const before = await writers();
    const damage = `file=$(find ${DATA} -name meta.db); truncate -s 8192 $file; truncate -s 1M $file`;
    const advice = /"(mv [^"]+)"/.exec(await host.refusal(`skiff down; ${damage}; skiff up`))?.[1];
    await host.sh(`${advice}; skiff up; skiff image load busybox.tar`);
    await expectWorking();
    expect(await writers()).toEqual([...before, expect.any(String)]);
  });
});
