import { join } from 'node:path';
import { QUOTA_PERIOD } from './cgroups/resources.ts';
import { podUid } from './container/pod.ts';
import type { KubeletCore } from './core.ts';
import { cpuCheckpoint } from './cpu-manager/checkpoint.ts';
import { CpuManager } from './cpu-manager/manager.ts';
import { allowedCpus, readTopology } from './cpu-manager/topology.ts';
import { readHostFile } from './node/machine.ts';
import { corruptionReporter } from './util/corrupted-checkpoint.ts';

export function createCpuManager(core: KubeletCore): CpuManager {
  const { options, cache, cgroups, cri, workers, recorder, clock, log } = core;
  let knowsAllPods = false;
  core.podInformer.hasSynced.then(
    () => {
      knowsAllPods = true;
    },
    () => {},
  );
  const running = (uid: string) => cache.get(uid)?.containers.filter(({ state }) => state === 'running') ?? [];
  return new CpuManager({
    config: options.config,
    topology: readTopology(readHostFile),
    checkpoint: cpuCheckpoint(join(options.rootDir, 'cpu_manager_state')),
    isActive: (uid) => workers.get(uid)?.reservesResources ?? !knowsAllPods,
    runningContainers: () =>
      cache.pods().flatMap(({ uid }) => running(uid).map(({ name, id }) => ({ podUid: uid, name, id }))),
    async currentCpus(pod) {
      const found = new Map<string, number[]>();
      for (const { name, id } of running(podUid(pod)))
        found.set(name, allowedCpus(readHostFile(`/proc/${await cgroups.processOf(pod, id)}/status`)));
      return found;
    },
    setCpus: (id, cpusetCpus, limit) =>
      cri.updateContainerResources(id, {
        cpusetCpus,
        ...(limit && { cpuPeriod: QUOTA_PERIOD, cpuQuota: limit * QUOTA_PERIOD }),
      }),
    recorder,
    reportCorruption: corruptionReporter(recorder, options.nodeName),
    clock,
    log,
  });
}
