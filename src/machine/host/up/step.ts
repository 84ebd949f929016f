import type { Progress } from '../../../lib/progress.ts';
import type { RequestedSettings } from '../../data-dir/settings.ts';
import type { Prepared } from '../setup/prepare.ts';
import type { UpgradeFlags } from '../upgrade/flags.ts';

/** One run of `skiff up`. */
export interface Run {
  readonly installation: Prepared;
  /** Only what this command was given. */
  readonly asked: RequestedSettings;
  readonly upgrade: UpgradeFlags;
  readonly progress: Progress;
  /** Called when the run ends, also after a failure. */
  readonly cleanUps: (() => void)[];
  /** What earlier steps have done. */
  readonly done: {
    /** A stopped process was started. */
    started: boolean;
    /** Anything else was changed. */
    changed: boolean;
    /** Where kubectl finds the cluster. */
    access?: string;
    /** To be said before the summary. */
    readonly notes: string[];
  };
}

/** Brings one part of the machine to its settings. A second run must change nothing. */
export interface Step {
  /** Default: always. */
  isNeeded?(run: Run): boolean | Promise<boolean>;
  apply(run: Run): void | Promise<void>;
}
