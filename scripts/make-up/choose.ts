// Which cluster `make up` starts. It falls back only on what a check finds, never after a start has failed.

/** The exit code of a start, or why it was not tried. */
export type Outcome = number | string;

export interface Machine {
  /** The user has a default cluster, or has chosen a driver with SKIFF_DRIVER. */
  readonly isDecided: boolean;
  /** Root has a default cluster, and the user is not root. */
  readonly hasSystemCluster: boolean;
  /** Why this user cannot run nodes with the driver. */
  problemOf(driver: 'native' | 'docker' | 'podman'): Promise<string | undefined>;
  /** Runs `skiff up`. */
  up(driver?: string): number;
  /** Asks, and starts a native cluster as root. Absent where sudo would gain nothing. */
  readonly upWithSudo?: () => Promise<Outcome>;
  say(text: string): void;
}

/** Returns the exit code. */
export async function startBestCluster(machine: Machine): Promise<number> {
  if (machine.isDecided) return machine.up();
  if (machine.hasSystemCluster && machine.upWithSudo) {
    const outcome = await machine.upWithSudo();
    if (typeof outcome === 'number') return outcome;
    machine.say(`This machine's cluster belongs to root. ${outcome}
To start it: sudo ./skiff up
For a cluster of your own, run "./skiff up" with --driver docker, podman or simulated.`);
    return 1;
  }
  const problems: string[] = [];
  for (const driver of ['native', 'docker', 'podman'] as const) {
    const problem = await machine.problemOf(driver);
    if (problem === undefined) return machine.up(driver);
    problems.push(`${driver}: ${problem}`);
  }
  const outcome = await machine.upWithSudo?.();
  if (typeof outcome === 'number') return outcome;
  if (outcome) problems.push(`sudo: ${outcome}`);
  machine.say(`No container can run here, so the cluster gets simulated nodes.\n  ${problems.join('\n  ')}\n`);
  const code = machine.up('simulated');
  if (code === 0)
    machine.say('Or delete this cluster and its objects with "./skiff reset". The next "make up" then chooses again.');
  return code;
}
