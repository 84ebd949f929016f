import { describe, test } from 'vitest';
import { Lan } from '../support/hosts/machines.ts';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { expectNoLoss, install, startWeb, underTraffic } from '../support/hosts/upgrade-hosts.ts';
import { busyboxImage } from '../support/hosts/workloads/busybox-image.ts';

describe.skipIf(whyNoContainers() ?? whyNoKubectl())('an agent that restarts', { timeout: 600_000 }, () => {
  test('loses no DNS query while it waits for an idle DNS connection', async () => {
    await using lan = await Lan.create();
    const a = await lan.add('a');
    install(a);
    await a.sh(`skiff up; skiff image load ${await busyboxImage()}`);
    await startWeb(a);
    a.spawn("while :; do bash -c 'cat </dev/tcp/10.96.0.10/53'; sleep 0.1; done");
    const restart = async () => {
      for (const maxPods of [50, 51, 52, 53]) await a.sh(`skiff up --max-pods ${maxPods}`);
    };
    expectNoLoss(await underTraffic([a], restart));
  });
});
