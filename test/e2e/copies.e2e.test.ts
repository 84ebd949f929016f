// A cluster that `skiff kind` creates, its saved copy, and an import from one into the other.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PrivateHost } from '../support/hosts/private-host.ts';
import { unmet, whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { copyBusybox } from '../support/hosts/workloads/multi-node.ts';
import { statefulSet } from '../support/hosts/workloads/stateful.ts';

const CONFIG =
  '{kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4, name: demo, nodes: [{role: control-plane, labels: {tier: db}}]}';

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl()))('copies of a cluster', { timeout: 300_000 }, () => {
  let host: PrivateHost;
  const [original, copy] = ['kubectl --context kind-demo -n shop', 'kubectl --context skiff-copy -n shop'];
  const inPod = (kubectl: string, script: string) =>
    host.sh(`${kubectl} wait --for=create pod/db-0 --timeout=120s >&2
      ${kubectl} wait --for=condition=Ready pod/db-0 --timeout=120s >&2; ${kubectl} exec db-0 -- sh -c '${script}'`);

  beforeAll(async () => {
    host = await PrivateHost.create();
    await copyBusybox(host);
  });
  afterAll(() => host?.remove());

  test('skiff kind creates a cluster from a file, and loads an image', async () => {
    await host.sh(
      'skiff kind create cluster --config -; skiff kind load image-archive busybox.tar --name demo',
      CONFIG,
    );
    expect(await host.sh('skiff kind get clusters')).toBe('demo');
    expect(await host.sh('kubectl get nodes -l tier=db -o name')).toBe('node/demo-control-plane');
    await host.sh(`${original} create namespace shop; ${original} apply -f -`, statefulSet);
    await inPod(original, 'echo saved >/data/file; chown 70:71 /data/file; chmod 640 /data/file');
  });

  test('a copy of the saved cluster has its image and the data of that time', async () => {
    await host.sh('skiff save demo.skiff --context kind-demo');
    await inPod(original, 'echo later >/data/file');
    await host.sh('skiff up --name copy --from demo.skiff');
    expect(await inPod(copy, 'cat /data/file; stat -c %u:%g:%a /data/file')).toBe('saved\n70:71:640');
  });

  test('an import replaces data only on request, and can stop the source', async () => {
    const command = `skiff import --name copy --from-context kind-demo -n shop --helper-image ${busyboxImageName}`;
    expect(await host.refusal(command)).toContain('--overwrite');
    expect(await inPod(copy, 'cat /data/file')).toBe('saved');
    await host.sh(`${command} --overwrite --stop-source`);
    expect(await inPod(copy, 'cat /data/file; stat -c %u:%g:%a /data/file')).toBe('later\n70:71:640');
    expect(await host.sh(`${original} get sts/db -o jsonpath={.spec.replicas}`)).toBe('0');
  });

  test('skiff kind deletes its cluster and spares the copy', async () => {
    await host.sh('skiff kind delete cluster --name demo');
    expect(await host.sh('kubectl config get-contexts -o name')).toBe('skiff-copy');
    expect(await inPod(copy, 'cat /data/file')).toBe('later');
  });
});
