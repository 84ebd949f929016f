import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { applicationOn } from '../damage/application.ts';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { unmet } from '../support/needs.ts';

const MINUTES = 10;
const DAEMONS = `cat /run/skiff/*.pid*; pgrep -x 'containerd|haproxy|etcd|docker-registry'
  kubectl get pods -o jsonpath={..containerID}; kubectl get nodes -o 'jsonpath={..conditions[*].lastTransitionTime}'`;
const programs = ['haproxy', 'etcd', 'docker-registry'].map((name) => whyNoProgram(name));

test.skipIf(unmet(whyNoContainers(), whyNoKubectl(), ...programs))(
  'with twenty busy processes for each CPU, nothing is restarted or blamed',
  async ({ onTestFinished }) => {
    const host = await PrivateHost.create();
    onTestFinished(() => host.remove());
    await copyBusybox(host);
    await host.sh('skiff up --ha --registry; skiff image load busybox.tar; kubectl apply -f -', applicationOn('host'));
    await eventually(() => host.sh('curl -fsS -H "Host: host.test" localhost/ids; test $(pgrep -cx haproxy) = 1'), {
      withinMs: 180_000,
    });
    const before = await host.sh(DAEMONS);
    // The kernel may share the CPU by session.
    await host.sh(
      `for i in $(seq ${20 * availableParallelism()}); do setsid sh -c 'while [ ! -e calm ]; do :; done' <&- &>/dev/null & done`,
    );
    const reports: string[] = [];
    for (const end = Date.now() + MINUTES * 60_000; Date.now() < end; await sleep(10_000))
      reports.push((await host.attempt('skiff status 2>&1 || echo ✗')).stdout);
    await host.sh('touch calm');
    console.log(reports.flatMap((report) => report.match(/^!.*/gm) ?? []).join('\n'));
    expect(reports.filter((report) => report.includes('✗'))).toEqual([]);
    expect(reports.join('\n')).toMatch(/^! load +this machine is slow/m);
    expect(await host.sh(DAEMONS)).toBe(before);
  },
);
