// `skiff save` and `skiff up --from` in Docker, as a user without root.
import { chmodSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { BASE_IMAGE, type EngineHost } from '../support/hosts/engine-host.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';
import { podManifest } from '../support/hosts/workloads/image-pods.ts';
import { claimOf } from '../support/hosts/workloads/node-agent.ts';

export function savedClusterDriverSuite(borrow: () => Promise<EngineHost>): void {
  test('a cluster that was saved in the container driver starts there and natively', async () => {
    const image = await busyboxImage();
    onTestFinished(() => rmSync(dirname(image), { recursive: true }));
    for (const path of [dirname(image), image]) chmodSync(path, 0o755);
    const host = await borrow();
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'standard' } }];
    const container = { command: ['sleep', '9999'], volumeMounts: [{ name: 'data', mountPath: '/data' }] };
    const items = [claimOf('standard'), podManifest('app', container, { volumes, terminationGracePeriodSeconds: 0 })];
    await host.sh(`skiff up --base-image ${BASE_IMAGE}; skiff image load ${image}`);
    await host.sh('kubectl apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await host.sh(
      "kubectl wait --for=condition=Ready pod/app --timeout=200s; kubectl exec app -- sh -c 'echo seeded >/data/file'",
    );

    const saved = await host.sh("skiff save 'my cluster'; stat -c '%U %a' 'my cluster'; realpath 'my cluster'");
    expect(saved).toMatch(/Wrote \/.*\/my cluster .*Secrets.*\ndev 600\n/s);
    const cut = await host.attempt("head -c 9000 'my cluster' >cut; skiff up --name bad --from cut");
    expect(cut.stderr).toContain('damaged');
    expect(
      await host.sh(
        'docker ps -aq | wc -l; docker volume ls -q | grep -cvx skiff.image-cache; skiff list | grep -c bad || :',
      ),
    ).toBe('1\n1\n0');

    await host.sh(`skiff up --name copy --base-image ${BASE_IMAGE} --from 'my cluster'`);
    expect(await host.sh('kubectl config current-context; kubectl exec app -- cat /data/file')).toMatch(
      /^skiff-.+\nseeded$/,
    );
    expect((await host.attempt("skiff up --name copy --from 'my cluster'")).stderr).toContain('creates a new cluster');

    onTestFinished(async () => void (await host.machine.sh('skiff reset --yes --timeout=0')));
    await host.machine.sh(`skiff up --secure-port 7443 --from '${saved.split('\n').at(-1)}'`);
    expect(await host.machine.sh('kubectl exec app -- cat /data/file')).toBe('seeded');
  }, 1_800_000);
}
