import type { Clock } from '../utils/clock.ts';
import type { Logger } from '../utils/log.ts';
import type { Client } from './client.ts';
import { type LeaderElectionOptions, LeaderElector } from './lease.ts';

interface Running {
  stop(): Promise<void>;
}

export interface LeadershipOptions
  extends Partial<Pick<LeaderElectionOptions, 'namespace' | 'leaseDurationMs' | 'renewDeadlineMs' | 'retryPeriodMs'>> {
  readonly client: Client;
  /** Of the Lease, which is in kube-system unless a namespace is given: "kube-scheduler". */
  readonly name: string;
  /** Unique among the servers. */
  readonly identity: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Runs what may run once in a cluster, however many servers there are: while this one holds the lease, and again when it
 * comes to hold it again. https://kubernetes.io/docs/concepts/architecture/leases/#leader-election
 */
export function runWhileLeading(options: LeadershipOptions, start: () => Running): Running {
  let elector: LeaderElector | undefined;
  let stopped = false;
  const campaign = async (): Promise<void> => {
    while (!stopped) {
      let running: Running | undefined;
      elector = new LeaderElector({
        namespace: 'kube-system',
        // Below Kubernetes' 15 s, so that a busy successor has its controllers working within 20 s.
        leaseDurationMs: 12_000,
        renewDeadlineMs: 9_000,
        ...options,
        onStartedLeading: () => {
          running = start();
        },
        onStoppedLeading: () => {},
      });
      await elector.run();
      // Another one may lead already: nothing more is begun, and what is under way ends in conflicts.
      await running?.stop();
    }
  };
  const over = campaign();
  return {
    async stop() {
      stopped = true;
      await elector?.stop();
      await over;
    },
  };
}
