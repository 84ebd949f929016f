import { expect, onTestFinished, test } from 'vitest';
import { BASE_IMAGE, EngineHost } from '../support/hosts/engine-host.ts';
import { engineFiles } from '../support/hosts/programs/engine-files.ts';
import { unmet, whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';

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
