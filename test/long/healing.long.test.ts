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
const HAPROXY = `$(ss -Hltnp 'sport = :80' | grep -oP 'pid=\\K\\d+' | sort -u)`;
const pidIn = (file: string) => `$(cut -d' ' -f1 /run/skiff/${file})`;
const [AGENT, SERVER] = [pidIn('agent.pid.command'), pidIn('server.pid.command')];
const GENERATED = `/var/lib/skiff/{{admin,node}.kubeconfig,{cluster,skiff-agent}.json,pki/{ca,sa}.key,containerd/config.toml,cni/conf/10-skiff.conflist} /run/skiff/{owner.json,cgroup,{server,agent}.pid}`;
const PAUSE = `$(find ${DATA} -type f -name pause -path '*/snapshots/*')`;

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoProgram('haproxy'), whyNoProgram('docker-registry')))(
  'a node heals',
  () => {
    let host: PrivateHost;
    let pods = 0;
    const writers = async () => (await host.sh('set -o pipefail; curl -fsSm5 app.localhost/ids | uniq')).split('\n');

    const soon = (script: string) => eventually(() => host.sh(`sleep 1; ${script}`), { withinMs: 120_000 });

    async function expectWorking(): Promise<void> {
      const pod = `new-${++pods}`;
      await soon(`kubectl --request-timeout=5s get pod app`);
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
        `skiff up --registry; skiff image load busybox.tar; kubectl apply -f -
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
      ['the loss of the CNI directories', 'rm -r /var/lib/skiff/cni /run/skiff/cni-plugins'],
      ['a stopped server and a stopped agent', `kill -STOP ${SERVER} ${AGENT} ${pidIn('agent.pid')}`],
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
      for (const name of ['server', 'agent'])
        await soon(`kubectl get events | grep 'Replaced the ${name}, which a signal'`);
    });

    test('from a hung registry', async () => {
      await host.sh(`kill -STOP $(pgrep -P ${SERVER} registry)`);
      await soon('curl -fsm2 localhost:5001/v2/; kubectl get events | grep RegistryExited');
    });

    test('from killed restart loops, and a later crash', async () => {
      await host.sh(`kill -9 ${pidIn('server.pid')} ${pidIn('agent.pid')}`);
      await soon('test $(kubectl get events | grep -c SupervisorExited) = 2');
      await host.sh(`kill -9 ${SERVER} ${AGENT}`);
      await expectWorking();
    });

    test.for(['rm $file', 'echo garbage >$file'])('from "%s" for generated files', async (damage) => {
      await soon('skiff status');
      await host.sh(`sha256sum ${GENERATED} >sums; for file in ${GENERATED}; do ${damage}; done`);
      await soon('sha256sum -c sums');
    });

    test('from deleted keys, leases and logs', async () => {
      const lease = `cat /var/lib/skiff/cni/state/leases/*/$(kubectl get pod app -o jsonpath={.status.podIP})`;
      const before = await host.sh(lease);
      await host.sh('sha256sum /var/lib/skiff/pki/{*ca,sa}.key >sums');
      // The server may reissue a certificate meanwhile.
      await host.sh(`rm -r /var/lib/skiff/{pki,logs,audit,cni/state/leases} ${DATA}/containerd.log || true`);
      await expectWorking();
      expect(await host.sh(lease)).toBe(before);
      for (const [name, pid] of Object.entries({
        server: SERVER,
        agent: AGENT,
        containerd: CONTAINERD,
        ingress: HAPROXY,
      }))
        await soon(
          `skiff logs ${name} | grep later || { echo later >>/proc/${pid}/fd/1; false; }; test ! -s /proc/${pid}/fd/1`,
        );
      await soon('kubectl get pods --as nobody || grep nobody /var/lib/skiff/audit/refused.log');
      await soon('sha256sum -c sums; ls /var/lib/skiff/pki/apiserver.crt; skiff status');
    });

    test.for([RUN, '/run/skiff'])('from the loss of %s, without a second writer', async (dir) => {
      const before = await writers();
      await host.sh(`rm -rf --one-file-system ${dir} || true`);
      await soon('test -S /run/skiff/stop.sock; skiff status');
      await expectWorking();
      await host.sh('sleep 3');
      expect(await writers()).toEqual([...before, expect.any(String)]);
    });

    test.for([
      ['meta.db', 'skiff down; truncate -s 8192 $file; truncate -s 1M $file; skiff up 2>&1 | grep -e --repair'],
      // For a bad header, containerd itself would only warn.
      ['meta.db', 'skiff down; yes | head -c 8192 | dd of=$file conv=notrunc; skiff up 2>&1 | grep -e --repair'],
      ['metadata.db', 'rm $file'],
    ])('with --repair for a damaged %s, and keeps the volume', async ([name, damage]) => {
      const before = await writers();
      expect(await host.sh('skiff up --repair')).toContain('Nothing to repair');
      await host.sh(`file=$(echo ${DATA}/root/*/${name}); ${damage}`);
      expect(await host.sh('skiff up --repair; skiff image load busybox.tar')).toContain('The damaged data is kept');
      await expectWorking();
      expect(await writers()).toEqual([...before, expect.any(String)]);
    });

    test('and leaves nothing behind', async () => {
      await host.sh(`kill -9 ${pidIn('server.pid')} ${pidIn('agent.pid')}`);
      await soon('test $(kubectl get events | grep -c SupervisorExited) = 4');
      await host.sh('skiff reset --yes; test ! -e /var/lib/skiff; test ! -e /run/skiff');
      expect(await host.sh('ps -eo args')).not.toMatch(/skiff-(supervisor|watchdog)|containerd|haproxy/);
    });
  },
);
