import { mkdirSync, rmSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import * as v from 'valibot';
import { stateFile } from '../../../lib/fs/state-file.ts';
import type { Logger } from '../../../lib/log.ts';
import { converted, mapOf, recordOf, type Schema } from '../../../lib/validate.ts';
import type { ReportCorruption } from '../util/corrupted-checkpoint.ts';
import type { Allocation } from './allocation.ts';
import type { Amounts } from './amounts.ts';

/** The resources applied to a pod's containers in the runtime, and to the pod's cgroup. */
export interface Actuated {
  readonly containers: ReadonlyMap<string, Amounts>;
  readonly pod: Amounts | undefined;
}

export interface Checkpoint {
  readonly allocated: Allocation;
  readonly actuated: Actuated;
}

const quantities = v.optional(recordOf(converted(v.unknown(), String)));
const requirements = v.object({ limits: quantities, requests: quantities });
const amount = v.nullish(v.pipe(v.number(), v.integer(), v.minValue(0)), 0);
const amounts = v.object({ cpuRequest: amount, cpuLimit: amount, memoryRequest: amount, memoryLimit: amount });
const ofPod = <T>(item: Schema<T>) =>
  converted(
    v.object({ containers: mapOf(item), pod: v.optional(item), sizeLimits: quantities }),
    ({ containers, pod, sizeLimits }) => ({ containers, pod, ...(sizeLimits && { sizeLimits }) }),
  );

/** Every pod start writes it, and no container outlives a power failure, so it is not synced. */
const checkpointFile = stateFile<Checkpoint>({
  schema: {
    layout: 'compact',
    encode,
    content: v.object({ allocated: ofPod(requirements), actuated: ofPod(amounts) }),
  },
  durability: 'unsynced',
  onDamage: 'discard',
  ifUnreadable: 'damaged',
});

/**
 * Checkpoints allocated and actuated resources in each pod's directory, so that a restarted agent resumes resizes.
 * Writes are synchronous, because they must precede actuation.
 */
export class Checkpoints {
  readonly #podsDir: string;
  readonly #log: Logger;

  /** `<podsDir>/<uid>/resources.json` */
  constructor(podsDir: string, log: Logger) {
    this.#podsDir = podsDir;
    this.#log = log;
  }

  async load(reportCorruption?: ReportCorruption): Promise<Map<string, Checkpoint>> {
    const found = new Map<string, Checkpoint>();
    for (const uid of await readdir(this.#podsDir).catch(() => [])) {
      const { value, damage } = checkpointFile.load(this.#file(uid));
      if (value) found.set(uid, value);
      if (!damage) continue;
      this.#log.warn({ uid }, `failed to read the resource allocation checkpoint: ${damage}`);
      reportCorruption?.(this.#file(uid), 'the pod is granted what its spec requests');
    }
    return found;
  }

  write(uid: string, checkpoint: Checkpoint): void {
    try {
      mkdirSync(join(this.#podsDir, uid), { recursive: true, mode: 0o750 });
      checkpointFile.write(this.#file(uid), checkpoint);
    } catch (error) {
      this.#log.warn({ err: error, uid }, 'failed to write the resource allocation checkpoint');
    }
  }

  remove(uid: string): void {
    rmSync(this.#file(uid), { force: true });
  }

  #file(uid: string): string {
    return join(this.#podsDir, uid, 'resources.json');
  }
}

function encode({ allocated, actuated }: Checkpoint): object {
  return {
    allocated: { ...allocated, containers: Object.fromEntries(allocated.containers) },
    actuated: { containers: Object.fromEntries(actuated.containers), pod: actuated.pod },
  };
}
