// Gives each Database a Secret and a StatefulSet. `provision` has a crash-safety bug, which `provisionSafely` fixes.
import {
  type Client,
  type Clock,
  type InformerFactory,
  isAlreadyExists,
  isNotFound,
  type KubeObject,
  keyOf,
  type Logger,
  newControllerRef,
  type ResourceType,
  runController,
  secrets,
  splitKey,
  statefulsets,
  WorkQueue,
} from 'skiff/client';

export const databases: ResourceType<KubeObject> = {
  group: 'example.com',
  version: 'v1',
  resource: 'databases',
  kind: 'Database',
  namespaced: true,
};

export const databaseCrd = {
  metadata: { name: 'databases.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced' as const,
    names: { plural: 'databases', kind: 'Database' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
};

type Provision = (client: Client, database: KubeObject) => Promise<void>;

/** Takes the Secret as a sign that everything exists. After a crash between the two writes, that is wrong for good. */
export const provision: Provision = async (client, database) => {
  const { namespace = '' } = database.metadata;
  try {
    await client.resource(secrets).get(namespace, childName(database));
  } catch (error) {
    if (!isNotFound(error)) throw error;
    await client.resource(secrets).create(namespace, secretFor(database));
    await client.resource(statefulsets).create(namespace, statefulSetFor(database));
  }
};

/** Ensures each object by itself. */
export const provisionSafely: Provision = async (client, database) => {
  const { namespace = '' } = database.metadata;
  await client.resource(secrets).create(namespace, secretFor(database)).catch(unlessExists);
  await client.resource(statefulsets).create(namespace, statefulSetFor(database)).catch(unlessExists);
};

export async function startController(
  { client, informers, clock, log }: { client: Client; informers: InformerFactory; clock: Clock; log: Logger },
  ensure: Provision,
) {
  const informer = informers.informer(databases);
  const queue = new WorkQueue({ name: 'databases', clock });
  informer.addHandler({ onAdd: (database) => queue.add(keyOf(database)) });
  await informer.hasSynced;
  async function reconcile(key: string): Promise<void> {
    const { namespace, name } = splitKey(key);
    const database = informer.store.get(namespace, name);
    if (database) await ensure(client, database);
  }
  return runController({ name: 'databases', queue, workers: 1, log, reconcile });
}

function unlessExists(error: unknown): void {
  if (!isAlreadyExists(error)) throw error;
}

/** A Database that is deleted and created again must not take over its predecessor's objects. */
export const childName = ({ metadata }: KubeObject): string => `${metadata.name}-${metadata.uid.slice(0, 5)}`;

const metadataFor = (database: KubeObject) => ({
  name: childName(database),
  ownerReferences: [newControllerRef(database)],
});

const secretFor = (database: KubeObject) => ({ metadata: metadataFor(database), stringData: { POSTGRES_USER: 'app' } });

function statefulSetFor(database: KubeObject) {
  const name = childName(database);
  const containers = [{ name: 'db', image: 'postgres:17', envFrom: [{ secretRef: { name } }] }];
  return {
    metadata: metadataFor(database),
    spec: { selector: { matchLabels: { name } }, template: { metadata: { labels: { name } }, spec: { containers } } },
  };
}
