// The README's first steps, with everything that they start in one cgroup of 512 MiB.
import { existsSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';

/** On a private host this is the host's own cgroup, below which the pods' are. */
const CGROUP = '/sys/fs/cgroup/memory';
const LIMIT_BYTES = 512 * 2 ** 20;

const reason =
  whyNoContainers() ??
  whyNoKubectl() ??
  (existsSync(`${CGROUP}/memory.limit_in_bytes`) ? undefined : 'it needs the memory controller of cgroup v1');
if (reason) console.log(`the test of a small machine is skipped: ${reason}`);

test.skipIf(reason)('the first steps work in 512 MiB', { timeout: 600_000 }, async () => {
  const busybox = await busyboxImage();
  onTestFinished(() => rmSync(dirname(busybox), { recursive: true }));
  const host = await PrivateHost.create();
  onTestFinished(() => host.remove());
  // Builds the checkout outside the cgroup.
  await host.sh(`skiff --version; cd ${CGROUP}; echo ${LIMIT_BYTES} >memory.limit_in_bytes; echo 0 >memory.swappiness`);
  const sh = (script: string) => host.sh(`echo $$ >${CGROUP}/cgroup.procs; ${script}`);

  await sh(`skiff up; skiff image load ${busybox}
    skiff kubectl create deployment web --image=busybox:1.36 --replicas=3 -- httpd -f -p 8080 -h /etc
    skiff kubectl expose deployment web --port=8080
    skiff kubectl create ingress web --rule='web.localhost/*=web:8080'
    skiff kubectl rollout status deployment web --timeout=120s`);
  const answer = () => sh('curl -fsS -m 5 web.localhost/hostname');
  await expect.poll(answer, { timeout: 30_000 }).toMatch(/^web-/);

  const outside = `for pid in $(pgrep -f 'skiff[.]mjs|^[^ ]*(containerd|haproxy|httpd|pause)'); do
    find ${CGROUP} -name cgroup.procs | xargs grep -qx $pid || ps -o args= $pid; done`;
  expect(await host.sh(outside)).toBe('');

  const project = { services: { app: { image: 'busybox:1.36', command: 'httpd -f -h /etc', ports: ['8081:80'] } } };
  await host.sh('mkdir project; cat >project/compose.yaml', JSON.stringify(project));
  await sh('cd project; skiff compose up --wait');
  await expect.poll(() => sh('curl -fsS -m 5 localhost:8081/passwd'), { timeout: 30_000 }).toMatch(/^root:/);
  expect(await sh('skiff status')).not.toContain('✗');
  await sh('skiff explain; skiff addon list; skiff diagnostics d.tar.gz; skiff backup cluster.tar.gz');

  await sh('skiff node add');
  expect(await sh('skiff kubectl get nodes --no-headers | grep -cw Ready')).toBe('2');
  await sh('skiff down --timeout=1s; skiff up');
  await expect.poll(answer, { timeout: 120_000 }).toMatch(/^web-/);

  const kills = `find ${CGROUP} -name memory.oom_control | xargs grep -h '^oom_kill ' | sort -u`;
  expect(await host.sh(kills)).toBe('oom_kill 0');
  expect(await host.sh('cat /var/lib/skiff/logs/server.log /var/lib/skiff/logs/agent.log')).not.toContain('restarting');
  await sh('skiff reset --yes');
});
