import { existsSync } from 'node:fs';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { Logger } from '../../../lib/log.ts';
import { setOomScore } from '../../../lib/process/oom-score.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { readHostFile } from './machine.ts';

/** What Kubernetes' kubelet would set. Skiff changes none of them. */
const kernelDefaults = {
  'vm.overcommit_memory': '1',
  'vm.panic_on_oom': '0',
  'kernel.panic': '10',
  'kernel.panic_on_oops': '1',
  'kernel.keys.root_maxkeys': '1000000',
  'kernel.keys.root_maxbytes': '25000000',
};

/** Throws a ConfigurationError for a host that the configuration rules out. */
export function checkHost(
  config: KubeletConfig,
  read = readHostFile,
  isCgroupV2 = existsSync('/sys/fs/cgroup/cgroup.controllers'),
): void {
  if (config.failSwapOn && read('/proc/swaps').includes('\n'))
    throw new ConfigurationError(
      'The host has swap enabled: set failSwapOn to false, or turn swap off, which can leave programs without enough memory.',
    );
  if (config.failCgroupV1 && !isCgroupV2)
    throw new ConfigurationError('The host uses cgroup v1: boot it with cgroup v2, or set failCgroupV1 to false.');
  if (config.memorySwap.swapBehavior === 'LimitedSwap' && !isCgroupV2)
    throw new ConfigurationError('LimitedSwap needs cgroup v2: boot the host with it, or set swapBehavior to NoSwap.');
  if (!config.protectKernelDefaults) return;
  const wrong = Object.entries(kernelDefaults)
    .filter(([name, value]) => read(`/proc/sys/${name.replaceAll('.', '/')}`) !== value)
    .map(([name, value]) => `${name}=${value}`);
  if (wrong.length > 0)
    throw new ConfigurationError(`protectKernelDefaults is set: run "sysctl -w ${wrong.join(' ')}", or remove it.`);
}

/** When memory runs out, the kernel must kill containers before the agent that evicts them. */
export function protectFromOomKiller({ oomScoreAdj }: KubeletConfig, log: Logger): void {
  const refusal = setOomScore(process.pid, oomScoreAdj);
  if (refusal) log.info(`cannot set oomScoreAdj ${oomScoreAdj}; lowering it needs CAP_SYS_RESOURCE: ${refusal}`);
}
