import { gatesOf } from '../../../kube/api/feature-gates.ts';
import { modelOf } from '../../../kube/api/model.ts';
import { featuresOf } from '../../../kube/component-base/features.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import { type KeyValue, prefixEnd, type Store } from '../../store/store.ts';
import type { Encryption } from '../encryption/encryption.ts';
import { hasPrefix } from '../encryption/provider.ts';
import { KeyResources } from '../resources/key-resources.ts';
import { buildResourceTable, type Resources } from '../resources/resource-table.ts';
import { MODEL_KEY } from '../stored-defaults.ts';
import { strategies } from '../strategies/index.ts';
import { decodeBuiltIn, decodeCustom, isNative, PROTOBUF } from './decode.ts';

const ROOT = '/registry/';
/** Every kube-apiserver writes this key, and Skiff never does. */
const KUBE_APISERVER_KEY = '/registry/ranges/servicenodeports';
/** Allocations and leases of API servers. Skiff rebuilds its own from the Services. */
const bookkeeping = /^\/registry\/(ranges|masterleases|peerserverleases|health)(\/|$)/;
const PAGE = 200;
const MAX_REPORTED = 10;

type Providers = Pick<Encryption, 'of'>;

/** Every built-in resource of a version, whichever gates are on. */
export const storableResources = (minor: Minor): Resources =>
  buildResourceTable(modelOf(minor), strategies, featuresOf(gatesOf(minor), minor));

/**
 * Decodes every object of a store that kube-apiserver may have written, and throws ConfigurationError if some cannot be
 * read. It writes nothing, so call it before anything that does.
 */
export async function checkStoredObjects(
  store: Store,
  encryption: Providers | undefined,
  minor = baselineMinor,
): Promise<void> {
  const wasOpenedBefore = (await store.get(MODEL_KEY)) !== undefined;
  if (wasOpenedBefore && !(await store.get(KUBE_APISERVER_KEY))) return;
  const decode = storedDecoder(encryption, minor);
  const byReason = new Map<string, { readonly key: string; count: number }>();
  for (let start = ROOT; ; ) {
    const { items } = await store.range(start, prefixEnd(ROOT), { limit: PAGE });
    for (const item of items) {
      if (bookkeeping.test(item.key)) continue;
      await decode(item).catch((error: unknown) => {
        getOrCreate(byReason, messageOf(error), () => ({ key: item.key, count: 0 })).count++;
      });
    }
    const last = items.at(-1);
    if (!last) break;
    start = `${last.key}\0`;
  }
  if (byReason.size === 0) return;
  const problems = [...byReason]
    .slice(0, MAX_REPORTED)
    .map(([reason, { key, count }]) => `${key}${count > 1 ? ` (and ${count - 1} more)` : ''}: ${reason}.`);
  throw new ConfigurationError(
    `the store has kube-apiserver data that Skiff cannot read; nothing was written. ${problems.join(' ')} To start without an object, delete its key from this copy of etcd, which loses the object`,
  );
}

export function storedDecoder(
  encryption?: Providers,
  minor = baselineMinor,
): (item: Pick<KeyValue, 'key' | 'value'>) => Promise<object> {
  const resources = storableResources(minor);
  const keys = new KeyResources(resources);
  return async ({ key, value: stored }) => {
    const builtIn = keys.of(key);
    const [group = '', plural = ''] = builtIn
      ? [builtIn.group, builtIn.data.resource]
      : key.slice(ROOT.length).split('/');
    let value = stored;
    try {
      if (encryption) ({ value } = await encryption.of(group, plural).decrypt(stored, key));
    } catch (error) {
      throw new Error(`--encryption-provider-config does not decrypt it (${messageOf(error)}); add the cluster's key`);
    }
    if (builtIn && !isNative(value)) return decodeBuiltIn(value, builtIn, resources);
    if (hasPrefix(value, PROTOBUF)) throw new Error(`Skiff has no protobuf schema for ${ROOT}${group}/`);
    return decodeCustom(value);
  };
}
