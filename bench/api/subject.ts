import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import type { Client } from '../load.ts';

export const NAMESPACE = 'bench';
/** Objects that share an `app` label. */
export const GROUP_SIZE = 50;

/** A kind of object that the workload runs on, and how clients encode it. */
export interface Subject {
  readonly title: string;
  readonly collection: string;
  readonly mediaType: string;
  readonly statusPatchType: string;
  /** Empty DeleteOptions, which client-go sends as a body. */
  readonly deleteOptions: Buffer;
  /** Runs first, as an administrator. */
  install?(admin: Client): Promise<void>;
  object(i: number): JsonObject;
  statusPatch(i: number): JsonObject;
  applyConfiguration(i: number): JsonObject;
  encode(object: JsonObject): Buffer;
  decode(response: Buffer): JsonObject;
  /** Decodes the first event of a watch, and returns its length. That is 0 if the event is incomplete. */
  readEvent(bytes: Buffer): number;
}

export const appOf = (i: number): string => `app-${Math.floor(i / GROUP_SIZE)}`;
const hashOf = (n: number): string => (Math.imul(n + 1, 0x9e3779b1) >>> 0).toString(36);
/** As a ReplicaSet names its pods. The watch cache finds siblings by name, and treats them differently from other objects. */
export const nameOf = (i: number): string => `${appOf(i)}-${hashOf(Math.floor(i / GROUP_SIZE))}-${hashOf(i)}`;

export const metadataOf = (i: number): JsonObject => ({
  name: nameOf(i),
  labels: { app: appOf(i), instance: `i-${i}`, tier: i % 2 === 0 ? 'backend' : 'frontend' },
  annotations: { 'example.com/description': `Instance ${i} of ${appOf(i)}. `.repeat(8) },
});

export const conditionsOf = (i: number, types: readonly string[]): JsonObject[] =>
  types.map((type) => ({
    type,
    status: 'True',
    lastTransitionTime: new Date(Date.UTC(2026, 0, 1, 0, 0, i)).toISOString().replace('.000', ''),
  }));
