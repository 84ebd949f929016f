import { describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { releaseCommand } from '../support/hosts/programs/package.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram, whyNoRelease } from '../support/hosts/requirements.ts';
import { install } from '../support/hosts/upgrade-hosts.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { fromSnapshot, podWithClaim, snapshotOfSized } from './claim-pods.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoRelease() ?? whyNoProgram('etcd', 'etcdctl');
if (reason) console.log(`the tests of a release's data are skipped: ${reason}`);

describe.skipIf(reason !== undefined)('data of release 0.2.0', () => {
  it.for([
    { store: 'the embedded store', flags: '' },
    { store: 'a supervised etcd', flags: '--ha' },
  ])('opens whole with $store, and so does its backup', async ({ flags }, context) => {
    const host = await PrivateHost.create();
    context.onTestFinished(() => host.remove());
    const write = (pod: string, text: string) => host.sh(`kubectl exec ${pod} -- sh -c 'echo ${text} >/data/f; sync'`);
    const expectFile = (pod: string, text: string) =>
      eventually(async () => expect(await host.sh(`kubectl exec ${pod} -- cat /data/f`)).toBe(text), {
        withinMs: 180_000,
      });
    const run = (name: string, storageClass: string, more?: string) =>
      eventually(() =>
        host.sh(
          `kubectl apply -f -; kubectl wait --for=condition=Ready pod/${name} --timeout=120s`,
          podWithClaim(name, storageClass, more),
        ),
      );
    const objects = () =>
      host.sh(`kubectl get configmap/large secret/password pvc/standard pvc/sized volumesnapshot/saved \\
        -o jsonpath='{range .items[*]}{.metadata.uid} {.data} {.spec}{end}' | sha256sum`);

    install(host, { command: await releaseCommand('5854a4e4') });
    await copyBusybox(host);
    await host.sh(`skiff up --secrets-encryption ${flags}; skiff image load busybox.tar; skiff addon enable snapshots
      seq 20000 >numbers; kubectl create configmap large --from-file numbers
      kubectl create secret generic password --from-literal a=b`);
    for (const name of ['standard', 'sized']) {
      await run(name, name);
      await write(name, 'first');
    }
    await eventually(() => host.sh('kubectl apply -f -', snapshotOfSized));
    await host.sh('kubectl wait --for=jsonpath={.status.readyToUse}=true volumesnapshot/saved --timeout=120s');
    await write('sized', 'second');
    const before = await objects();
    await host.sh('skiff backup --volumes --strict old.tar.gz; skiff down');

    install(host);
    for (const [copy, start] of [
      ['upgraded', 'skiff up'],
      ['restored', 'skiff down; skiff restore old.tar.gz; skiff up'],
    ] as const) {
      await host.sh(start);
      expect(await eventually(objects)).toBe(before);
      await expectFile('standard', 'first');
      await expectFile('sized', 'second');
      await run(copy, 'sized', fromSnapshot);
      await expectFile(copy, 'first');
      for (const name of ['standard', 'sized']) await write(name, 'later');
    }
  });
});
