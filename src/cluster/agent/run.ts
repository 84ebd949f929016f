import { startInDataDir } from '../../host/setup/component-setup.ts';
import { runComponent } from '../../supervisor/run-component.ts';
import { realClock } from '../../utils/async/clock.ts';
import { checkHeapPeriodically } from '../../utils/memory/heap-tuner.ts';
import { startAgent } from './agent.ts';
import type { AgentFlags } from './options.ts';

export async function runAgent(options: AgentFlags & { readonly logLevel: string }): Promise<void> {
  await runComponent('agent', options.logLevel, (log) =>
    startInDataDir('agent', options.dataDir, log, () => startAgent({ ...options, log })),
  );
  checkHeapPeriodically(realClock);
}
