import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Condition } from '../../../kube/api/meta/v1.gen.ts';
import { GROUP } from './names.ts';

/** The logical names under which a program that uses BOINC's library opens its files. */
export interface BoincFiles {
  readonly input: string;
  readonly output: string;
}

export interface GpuRequest {
  readonly type: string;
  readonly memory?: string;
}

/** crd.ts describes the fields and their defaults. */
export interface BatchSpec {
  readonly platforms: readonly string[];
  readonly inputs: number;
  readonly args: readonly string[];
  readonly boinc?: BoincFiles;
  readonly executables?: readonly string[];
  readonly inputFiles?: readonly string[];
  readonly outputFiles?: readonly string[];
  readonly cpus: number;
  readonly gpu?: GpuRequest;
  readonly memory: string;
  readonly disk: string;
  readonly maxOutput: string;
  readonly estimatedSeconds: number;
  readonly deadlineSeconds: number;
  readonly quorum: number;
  readonly relativeTolerance: number;
  readonly absoluteTolerance: number;
  readonly validator?: { readonly timeoutSeconds: number };
  readonly maxFailures: number;
  readonly pods: number;
  readonly cancelled: boolean;
}

export type BatchPhase = 'Uploading' | 'Running' | 'Succeeded' | 'Failed' | 'Cancelled';

/** How an account's tasks ended. */
export interface Score {
  /** Results that a quorum confirmed. */
  readonly credit: number;
  /** Results that a quorum contradicted. */
  readonly invalid: number;
  readonly errors: number;
  readonly timeouts: number;
}

export interface AccountScore extends Score {
  readonly name: string;
  readonly running: number;
}

export interface TaskError {
  readonly input: string;
  readonly account: string;
  /** Written by the volunteer. */
  readonly message: string;
}

export interface TaskProgress {
  readonly input: string;
  readonly account: string;
  /** From the program's progress file. */
  readonly percent?: number;
  /** The BOINC client's estimate. */
  readonly remainingSeconds?: number;
  readonly message?: string;
}

export interface BatchStatus {
  readonly phase: BatchPhase;
  readonly progress?: string;
  readonly message?: string;
  /** This and the next two fields count inputs. */
  readonly validated?: number;
  readonly failed?: number;
  readonly disputed?: number;
  /** Number of running tasks. */
  readonly running?: number;
  readonly accounts?: readonly AccountScore[];
  readonly tasks?: readonly TaskProgress[];
  /** Tasks that were taken back at no cost to their accounts. */
  readonly released?: readonly { readonly reason: string; readonly tasks: number }[];
  readonly recentErrors?: readonly TaskError[];
  readonly conditions?: readonly Condition[];
}

export interface Batch extends KubeObject {
  readonly spec: BatchSpec;
  readonly status?: BatchStatus;
}

export const batches: ResourceType<Batch> = {
  group: GROUP,
  version: 'v1',
  resource: 'batches',
  kind: 'Batch',
  namespaced: true,
};

export const isFinished = (phase: BatchPhase | undefined): boolean =>
  phase === 'Succeeded' || phase === 'Failed' || phase === 'Cancelled';

/** Conditions that a batch has only while they are true. */
export const STALLED = 'Stalled';
export const RESTORED = 'Restored';

export const MAX_INPUTS = 1_000_000;
export const QUANTITY_PATTERN = '^[1-9][0-9]{0,5}(Ki|Mi|Gi|k|M|G)?$';
