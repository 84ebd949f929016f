import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../support/backup-fixture.ts';
import { BASE_IMAGE, EngineHost } from '../support/hosts/engine-host.ts';
import { assembleBaseImage } from '../support/hosts/programs/base-image.ts';
import { engineFiles } from '../support/hosts/programs/engine-files.ts';
import { podmanDir, unmet, whyNoContainers, whyNoKubectl, whyNoPodman } from '../support/hosts/requirements.ts';

/** Skiff then creates the volume without options, as 0.3 did. */
const WITHOUT_OPTIONS = `mkdir old; printf '#!/bin/sh\\ncase "$*" in *--opt=size*) exit 1; esac; exec %s "$@"' "$(command -v docker)" >old/docker
  chmod +x old/docker; PATH=$PWD/old:$PATH`;

test.skipIf(unmet(whyNoContainers(), whyNoKubectl())).each([
  ['docker', WITHOUT_OPTIONS, '--all'],
  ['podman', '', ''],
] as const)(
  "%s's prune commands spare a stopped cluster whose volume has no options",
  { timeout: 1_200_000 },
  async (engine, prefix, all) => {
    const host = await EngineHost.create(engine, engineFiles(engine));
    onTestFinished(() => host.machine.remove());
    const up = `${prefix} SKIFF_BASE_IMAGE=${BASE_IMAGE} skiff up --driver ${engine} --disable ingress`;
    expect(await host.sh(`${up}; kubectl create configmap kept`)).toContain('Ingress: off.');
    await host.sh(`skiff down; ${engine} system prune --force --volumes; ${engine} volume prune --force ${all}`);
    expect(await host.sh('skiff up >&2; kubectl get configmap kept -o name')).toBe('configmap/kept');
    await host.sh('skiff down; skiff reset --yes');
    expect(await host.sh(`${engine} ps -aq; ${engine} volume ls -q --filter label=dev.skiff.cluster`)).toBe('');
  },
);

test.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoPodman()))(
  'a build removes old node images, and --repair reaches a worker in the container',
  { timeout: 1_200_000 },
  async () => {
    const dir = scratchDirectory();
    cpSync(join(import.meta.dirname, '../../dist'), join(dir, 'dist'), { recursive: true });
    const files = { programs: join(podmanDir, 'root'), baseImage: assembleBaseImage(dir, podmanDir) };
    const host = await EngineHost.create('podman', files, join(dir, 'dist/skiff.mjs'));
    onTestFinished(() => host.machine.remove());
    await host.sh(`for n in 1 2 3; do
      echo $n >file; tar c file | podman import - localhost/skiff-node:0.0.$n-0123456789ab; sleep 1; done`);
    await host.sh(`skiff up --driver podman --base-image ${BASE_IMAGE} --nodes 2 --disable ingress`);
    expect((await host.sh('podman images localhost/skiff-node')).match(/0\.0\.\d/g)).toEqual(['0.0.3', '0.0.2']);
    await host.sh(
      `podman exec $(podman ps -q) sh -c 'truncate -s 8192 /var/lib/skiff/nodes/*/containerd/root/*/meta.db'`,
    );
    expect((await host.attempt('skiff status')).stdout).toContain('up --repair');
    expect(await host.sh('skiff up --repair; skiff status')).toContain('The damaged data is kept');
  },
);
