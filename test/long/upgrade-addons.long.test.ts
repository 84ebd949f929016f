import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { addons } from '../../src/addons/catalog.ts';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import {
  unmet,
  whyNoContainers,
  whyNoHelm,
  whyNoKubectl,
  whyNoProgram,
  whyNoRelease,
} from '../support/hosts/requirements.ts';
import {
  continuity,
  expectNoLoss,
  install,
  slowResolver,
  startWeb,
  underTraffic,
} from '../support/hosts/upgrade-hosts.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { addonUses, prints } from './addon-uses.ts';
import { fromSnapshot, podWithClaim, snapshotOfSized } from './claim-pods.ts';

const COMPOSE_FILE = `
name: shop
services:
  db:
    image: ${busyboxImageName}
    command: [sleep, "9999"]
    restart: unless-stopped
    stop_grace_period: 1s
    volumes: ["rows:/data"]
volumes: {rows: {}}`;

test('every add-on is used', () => {
  const usedByTheTests = ['dns', 'ingress', 'snapshots'];
  expect([...Object.keys(addonUses), ...usedByTheTests].sort()).toEqual(addons.map(({ name }) => name).sort());
});

const lacksTools = unmet(
  whyNoContainers(),
  whyNoKubectl(),
  whyNoHelm(),
  whyNoRelease(),
  whyNoProgram('haproxy', 'curl'),
);

describe.skipIf(lacksTools).each([
  { commit: '3200725a', classes: ['standard'], oldAgents: 1 },
  { commit: '5854a4e4', classes: ['standard', 'sized'], oldAgents: 0 },
])('a cluster of commit $commit', ({ commit, classes, oldAgents }) => {
  let host: PrivateHost;
  let objects: string;
  const hasSnapshots = classes.includes('sized');
  const shells = [...classes, '-n shop deployment/db'].map((target) => `kubectl exec ${target} --`);
  const write = (text: string) =>
    host.sh(shells.map((shell) => `${shell} sh -c 'echo ${text} >/data/f; sync'`).join('\n'));
  const expectFiles = async (text: string) => {
    for (const shell of shells) await prints(host, `${shell} cat /data/f`, text);
  };
  const runPod = (name: string, storageClass: string, more?: string) =>
    host.sh(
      `kubectl apply -f -; kubectl wait --for=condition=Ready pod/${name} --timeout=180s`,
      podWithClaim(name, storageClass, more),
    );
  const identities = () =>
    host.sh(`kubectl get pvc,pv,ingress,httproute,helmchart,propagationpolicy,clusterqueue,batches -A \\
      -o jsonpath='{range .items[*]}{.kind} {.metadata.name} {.metadata.uid}{"\\n"}{end}'`);

  beforeAll(async () => {
    host = await PrivateHost.create();
    host.spawn(slowResolver);
    install(host, { command: await releaseCommand(commit) });
    await copyBusybox(host);
    await host.sh('skiff up; skiff image load busybox.tar');
    await startWeb(host);
    for (const name of classes) await runPod(name, name);
    await host.sh('cat >compose.yaml; skiff compose up -d', COMPOSE_FILE);
    await eventually(() => write('first'));
    if (hasSnapshots) {
      await host.sh('skiff addon enable snapshots');
      await eventually(() => host.sh('kubectl apply -f -', snapshotOfSized));
      await host.sh('kubectl wait --for=jsonpath={.status.readyToUse}=true volumesnapshot/saved --timeout=180s');
    }
    for (const use of Object.values(addonUses)) await use.start(host);
    await write('second');
    objects = await identities();
    await host.sh('skiff backup --volumes old.tar.gz');
  }, 1_200_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      console.log(
        (await host.attempt('kubectl get pods -A; tail -n 15 /var/lib/skiff/logs/{server,agent}.log')).stdout,
      );
  });
  afterAll(() => host?.remove());

  test('is upgraded without losing a request, a container or an object', async () => {
    const before = await continuity(host);
    install(host);
    const report = await underTraffic([host], async () => {
      expect(await host.sh('skiff up 2>&1')).not.toContain('Warning');
    });
    expectNoLoss(report, oldAgents);
    expect(await continuity(host)).toBe(before);
    expect(await identities()).toBe(objects);
    await expectFiles('second');
  });

  for (const [name, use] of Object.entries(addonUses))
    test(`goes on with the add-on ${name}`, () => use.continue(host));

  if (hasSnapshots)
    test('makes a volume from the snapshot', async () => {
      await runPod('copy', 'sized', fromSnapshot);
      expect(await host.sh('kubectl exec copy -- cat /data/f')).toBe('first');
    });

  test('keeps the volume of the Compose project through down and up', async () => {
    await host.sh('skiff compose up -d; skiff compose down; skiff compose up -d');
    await expectFiles('second');
  });

  test("is restored from the release's backup", async () => {
    await write('third');
    await host.sh('skiff down; skiff restore old.tar.gz; skiff up');
    expect(await eventually(identities)).toBe(objects);
    await expectFiles('second');
    await prints(host, 'curl -fsk -m 3 --resolve web.test:443:192.168.77.2 https://web.test/', 'hi host');
  });
});
