import type { Pod } from '../../api/core/v1.gen.ts';
import type { StorageClass } from '../../api/storage/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { Informer } from '../../client/informer.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import type { Bindings } from './bindings.ts';

export interface BinderContext {
  readonly client: Client;
  readonly recorder: EventRecorder;
  readonly bindings: Bindings;
  readonly classes: Informer<StorageClass>;
  /** Indexed with `indexByClaim`. */
  readonly pods: Informer<Pod>;
}
