import type { KubeObject, ResourceType } from '../../api/machinery/resource.ts';
import { loopbackUser } from '../../component-base/authentication/user.ts';
import type { Clock } from '../../utils/async/clock.ts';
import type { ApiCore, CoreWatch, RequestContext } from '../interfaces/core.ts';

/** Maintains an index of one resource. */
export interface ObjectSink<T extends KubeObject> {
  /** Called for each existing object and each change. `before` is the version that this watch last delivered. */
  set(object: T, before: T | undefined): void;
  delete(object: T): void;
}

const context: RequestContext = { user: loopbackUser, userAgent: 'kube-apiserver', warn: () => {} };
const initialEnd = 'k8s.io/initial-events-end';
/** Delay before an ended watch restarts. */
const retryMs = 100;

/**
 * Keeps an index inside the API server in sync with a resource, restarting the watch when it ends. `ready` resolves
 * after the initial sync.
 */
export function feedObjects<T extends KubeObject>(
  core: ApiCore,
  type: ResourceType<T>,
  sink: ObjectSink<T>,
  clock: Clock,
): { readonly ready: Promise<void>; stop(): void } {
  const resource = core.resources.find(type.group, type.version, type.resource);
  if (!resource) throw new Error(`the API server does not have ${type.resource}`);
  const target = { resource, namespace: '', name: '', subresource: '' };
  let known = new Map<string, T>();
  let watch: CoreWatch | undefined;
  let stopped = false;
  let timer: { stop(): void } | undefined;
  const { promise: ready, resolve } = Promise.withResolvers<void>();

  const begin = async () => {
    const seen = new Map<string, T>();
    let synced = false;
    const retry = () => {
      if (!stopped) timer = clock.after(retryMs, () => void begin());
    };
    let ended = false;
    const end = () => {
      if (!ended) retry();
      ended = true;
    };
    try {
      const started = await core.watch(
        context,
        target,
        { sendInitialEvents: true, resourceVersionMatch: 'NotOlderThan', allowWatchBookmarks: true },
        {
          event: (eventType, { key, object }) => {
            if (eventType === 'BOOKMARK') {
              if (synced || object.metadata.annotations?.[initialEnd] !== 'true') return;
              synced = true;
              // Objects deleted between watches produced no event.
              for (const [k, old] of known) if (!seen.has(k)) sink.delete(old);
              known = seen;
              resolve();
              return;
            }
            // Safe cast: decoded with the resource's schema.
            const own = object as T;
            if (eventType === 'DELETED') {
              seen.delete(key);
              sink.delete(own);
            } else {
              const before = seen.get(key);
              seen.set(key, own);
              sink.set(own, before);
            }
          },
          end,
        },
      );
      if (stopped) started.stop();
      else watch = started;
    } catch {
      end();
    }
  };
  void begin();
  return {
    ready,
    stop() {
      stopped = true;
      timer?.stop();
      watch?.stop();
    },
  };
}
