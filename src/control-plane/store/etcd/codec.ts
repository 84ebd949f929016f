import { ownBytes } from '../../../lib/own-bytes.ts';
import type { Change, KeyValue } from '../store.ts';
import type { Keyspace } from './keyspace.ts';
import type { EtcdEvent, EtcdKeyValue } from './proto.ts';
import type { RevisionOffsets } from './revision-offsets.ts';

/** Turns etcd's messages into the store's keys and revisions. */
export class EtcdCodec {
  readonly keys: Keyspace;
  readonly revisions: RevisionOffsets;

  constructor(keys: Keyspace, revisions: RevisionOffsets) {
    this.keys = keys;
    this.revisions = revisions;
  }

  revision(text: string): number {
    return this.revisions.fromEtcd(Number(text));
  }

  keyValue(kv: EtcdKeyValue): KeyValue {
    return {
      key: this.keys.fromEtcd(kv.key) ?? '',
      value: ownBytes(kv.value),
      createRevision: this.revision(kv.createRevision),
      modRevision: this.revision(kv.modRevision),
      version: Number(kv.version),
    };
  }

  /** Leaves out events outside the prefix. */
  changes(events: readonly EtcdEvent[]): Change[] {
    return events.flatMap(({ type, kv, prevKv }): Change[] => {
      const key = this.keys.fromEtcd(kv.key);
      if (key === undefined) return [];
      const common = {
        key,
        revision: this.revision(kv.modRevision),
        ...(prevKv && { previous: this.keyValue(prevKv) }),
      };
      return [
        type === 'DELETE' ? { type: 'delete', ...common } : { type: 'put', current: this.keyValue(kv), ...common },
      ];
    });
  }
}
