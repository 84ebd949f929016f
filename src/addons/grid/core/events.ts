// What a batch's journal records. Replaying the events restores its state, so their form is a storage format.
import type { FileRole } from '../api/endpoints.ts';

/** `revoked` and `released` are not the input's fault, so they do not count towards maxFailures. */
export type FailureCause = 'error' | 'timeout' | 'invalid' | 'revoked' | 'released';

/** A unit is the index of an input. A task is a unit and the index of one attempt at it. */
export type TaskEvent =
  | readonly ['assign', unit: number, account: string, host: number, deadline: number]
  | readonly ['upload', unit: number, attempt: number, offset: number, size: number, sha256: string]
  | readonly ['part', unit: number, attempt: number, offset: number, size: number, sha256: string, index: number]
  | readonly ['submit', unit: number, attempt: number]
  | readonly ['return', unit: number, attempt: number, agreesWith: readonly number[]]
  | readonly ['fail', unit: number, attempt: number, cause: FailureCause, message: string]
  | readonly ['validate', unit: number, attempt: number]
  | readonly ['abandon', unit: number, message: string];

/** Release 0.2.0 takes an unknown cause for a timeout, so a release is stored as a revocation that has a message. */
export const toStored = (event: TaskEvent): TaskEvent =>
  event[0] === 'fail' && event[3] === 'released' ? ['fail', event[1], event[2], 'revoked', event[4]] : event;

export const fromStored = (event: TaskEvent): TaskEvent =>
  event[0] === 'fail' && event[3] === 'revoked' && event[4]
    ? ['fail', event[1], event[2], 'released', event[4]]
    : event;

export type FileEvent = readonly ['file', role: FileRole, name: string, offset: number, size: number, md5: string];

/** A host that has got a task, with its fingerprint. */
export type HostEvent = readonly ['host', account: string, id: number, installation: string, machine: string];

/** The identity of the journal's file, which a restore changes, and the time of the last restore or 0. */
export type OriginEvent = readonly ['origin', identity: string, restoredAt: number];

export type BatchEvent = TaskEvent | FileEvent | HostEvent | OriginEvent;

/** The `typeof` of each field. */
const shapes = new Map([
  ['assign', 'string,number,string,number,number'],
  ['upload', 'string,number,number,number,number,string'],
  ['part', 'string,number,number,number,number,string,number'],
  ['submit', 'string,number,number'],
  ['return', 'string,number,number,object'],
  ['fail', 'string,number,number,string,string'],
  ['validate', 'string,number,number'],
  ['abandon', 'string,number,string'],
  ['file', 'string,string,string,number,number,string'],
  ['host', 'string,string,number,string,string'],
  ['origin', 'string,string,number'],
]);

export const isBatchEvent = (value: unknown): value is BatchEvent =>
  Array.isArray(value) && shapes.get(value[0]) === value.map((field) => typeof field).join();
