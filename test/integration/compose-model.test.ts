// Random sequences of ordinary operations on a Compose project. A claim's UID stands for its data, and the model says
// which volumes Docker Compose would delete. COMPOSE_MODEL_RUNS and SEED run other sequences.

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { SERVICE_LABEL } from '../../src/apps/compose/convert/manifest.ts';
import {
  findOwn,
  listWorkloads,
  remove,
  SUPPORTING_TYPES,
  WORKLOAD_TYPES,
} from '../../src/apps/compose/run/inventory.ts';
import { apply } from '../../src/apps/compose/run/preflight.ts';
import {
  type Client,
  type Draft,
  type KubeObject,
  persistentvolumeclaims,
  pods,
  startCluster,
  type TestCluster,
} from '../../src/testing/cluster/index.ts';
import { composeCommands, IMAGE_VOLUME } from '../support/compose-cluster.ts';
import { testSeed } from '../support/seed.ts';

const KINDS = {
  default: {},
  always: { restart: 'always' },
  once: { restart: 'no' },
  global: { deploy: { mode: 'global' } },
};
const name = fc.constantFrom('a', 'b', 'c');
const volume = fc.constantFrom('x', 'y');
const sometimes = fc.constantFrom(false, false, true);
const serviceFields = {
  kind: fc.constantFrom<keyof typeof KINDS>('default', 'always', 'once', 'global'),
  scale: fc.constantFrom(1, 1, 2, 0),
  image: fc.constantFrom('db', 'plain'),
  named: fc.subarray(['x', 'y']),
  anonymous: fc.boolean(),
  inProfile: sometimes,
  volumesFromA: sometimes,
};
const service = fc.record(serviceFields, { noNullPrototype: true });
type Service = typeof service extends fc.Arbitrary<infer T> ? T : never;
/** The number of requests after which a command is interrupted. */
const budget = fc.oneof(
  { weight: 3, arbitrary: fc.constant(Infinity) },
  { weight: 1, arbitrary: fc.integer({ min: 5, max: 70 }) },
);
const op = <T extends string, F extends object>(
  type: T,
  weight: number,
  fields: { [K in keyof F]: fc.Arbitrary<F[K]> },
) => ({
  weight,
  arbitrary: fc.record<F>(fields).map((values) => ({ ...values, type })),
});
const operation = fc.oneof(
  op('edit', 6, { name, change: fc.record(serviceFields, { requiredKeys: [] }) }),
  op('remove', 1, { name }),
  op('rename', 1, { name, to: name }),
  op('external', 2, { volume }),
  op('profile', 1, {}),
  op('up', 7, {
    only: fc.option(name, { freq: 2, nil: undefined }),
    forceRecreate: sometimes,
    removeOrphans: sometimes,
    budget,
  }),
  op('down', 4, { volumes: fc.constantFrom(true, true, false), noFile: sometimes, removeOrphans: sometimes, budget }),
  op('crash', 1, {}),
  op('backup', 1, {}),
  op('restore', 1, {}),
);
type Operation = typeof operation extends fc.Arbitrary<infer T> ? T : never;
type Command<T> = Extract<Operation, { type: T }>;

class World {
  readonly #cluster: TestCluster;
  readonly #project: string;
  readonly #services: Map<string, Service>;
  readonly #external = new Set<string>();
  /** An `up` may have taken the project's label off these. */
  readonly #everExternal = new Set<string>();
  /** The UID behind each anonymous volume, by "SERVICE TARGET REPLICA". */
  readonly #anonymous = new Map<string, string>();
  /** The UIDs of anonymous volumes whose container is gone. No new container may get one. */
  readonly #retired = new Set<string>();
  #profiles: string[] = [];
  #restore = async () => {};

  constructor(cluster: TestCluster, project: string, services: Record<string, Service>) {
    this.#cluster = cluster;
    this.#project = project;
    this.#services = new Map(Object.entries(services));
  }

  /** Returns the number of volumes that it deleted. */
  async step(operation: Operation): Promise<number> {
    const before = await this.#claims();
    const covered = operation.type === 'down' && operation.volumes ? await this.#covered(operation) : [];
    const abandoned = await this.#abandonedBy(operation);
    const completed = await this.#run(operation).then(
      () => true,
      (error: unknown) => (String(error).includes('interrupted') ? false : Promise.reject(error)),
    );
    await this.#settle();
    // An interrupted command may or may not have got to them.
    for (const [identity, uid] of abandoned) {
      if (this.#anonymous.get(identity) === uid) this.#anonymous.delete(identity);
      if (completed) this.#retired.add(uid);
    }
    const after = await this.#claims();
    const lost = [...before].filter(([claim, uid]) => after.get(claim) !== uid).map(([claim]) => claim);
    expect(
      lost.filter((claim) => !covered.includes(claim)),
      'lost volumes',
    ).toEqual([]);
    if (completed)
      expect(
        covered.filter((claim) => after.has(claim) && !this.#everExternal.has(claim)),
        'volumes left by down -v',
      ).toEqual([]);
    return lost.length;
  }

  /** The anonymous volumes whose containers the operation removes without replacing them. */
  async #abandonedBy(operation: Operation): Promise<[string, string][]> {
    if (operation.type === 'down') return [...this.#anonymous];
    if (operation.type !== 'up') return [];
    const [claims, mounts, enabled] = [await this.#claims(), await this.#mounts(), new Map(this.#enabled())];
    const only = enabled.has(operation.only ?? '') ? operation.only : undefined;
    const isSelected = (name: string) => !only || name === only || (name === 'a' && this.#donorOf(only));
    return [...this.#anonymous].filter(([identity, uid]) => {
      const [name = '', , replica] = identity.split(' ');
      if (!mounts.some(({ service, claim }) => service === name && claims.get(claim) === uid)) return false;
      const spec = enabled.get(name);
      if (!spec) return operation.removeOrphans && !this.#services.has(name);
      return isSelected(name) && Number(replica) > (spec.kind === 'global' ? 1 : spec.scale);
    });
  }

  async #run(operation: Operation): Promise<void> {
    const services = this.#services;
    const current = 'name' in operation ? services.get(operation.name) : undefined;
    switch (operation.type) {
      case 'edit':
        return void services.set(operation.name, { ...(current ?? PLAIN), ...operation.change });
      case 'remove':
        return void services.delete(operation.name);
      case 'rename':
        return void (current && services.delete(operation.name) && services.set(operation.to, current));
      case 'external':
        // Only a volume that exists can be external.
        if (!this.#external.delete(operation.volume) && (await this.#claims()).has(operation.volume)) {
          this.#external.add(operation.volume);
          this.#everExternal.add(operation.volume);
        }
        return;
      case 'profile':
        this.#profiles = this.#profiles.length > 0 ? [] : ['extra'];
        return;
      case 'up':
        return this.#up(operation);
      case 'down':
        return this.#commands(operation.budget).down(operation.noFile ? undefined : this.#file(), {
          ...operation,
          profiles: this.#profiles,
        });
      case 'crash':
        return this.#cluster.client.resource(pods).deleteCollection(this.#project, { gracePeriodSeconds: 0 });
      case 'backup':
        return this.#backUp();
      case 'restore':
        return this.#restore();
    }
  }

  #donorOf(name: string): Service | undefined {
    const donor = this.#services.get('a');
    return name !== 'a' && this.#services.get(name)?.volumesFromA && !donor?.inProfile ? donor : undefined;
  }

  #enabled(): [string, Service][] {
    return [...this.#services].filter(([, { inProfile }]) => !inProfile || this.#profiles.length > 0);
  }

  #file(): object {
    const services = [...this.#services].map(([name, { kind, scale, image, named, anonymous, inProfile }]) => [
      name,
      {
        ...KINDS[kind],
        image,
        scale: kind === 'global' ? undefined : scale,
        volumes: [...named.map((key) => `${key}:/${key}`), ...(anonymous ? [`/${name}`] : [])],
        volumes_from: this.#donorOf(name) && ['a'],
        profiles: inProfile ? ['extra'] : undefined,
      },
    ]);
    const volumes = ['x', 'y'].map((key) => [key, { external: this.#external.has(key) }]);
    // A project needs one enabled service.
    return {
      services: { idle: { image: 'plain', scale: 0 }, ...Object.fromEntries(services) },
      volumes: Object.fromEntries(volumes),
    };
  }

  #commands(budget = Infinity) {
    const { client } = this.#cluster;
    let requests = 0;
    const interruptible: Client = {
      resource(type) {
        if (++requests > budget) throw new Error('interrupted');
        return client.resource(type);
      },
      as: (userAgent) => client.as(userAgent),
      raw: (path) => client.raw(path),
      close: async () => {},
    };
    return composeCommands(interruptible, { project: this.#project });
  }

  /** Afterwards each replica has its own anonymous volumes, and they are the ones that it had before, if it existed. */
  async #up({ only, budget, ...flags }: Command<'up'>): Promise<void> {
    const existing = await this.#claims();
    for (const key of this.#external) if (!existing.has(key)) this.#external.delete(key);
    const selected = this.#enabled().filter(([name]) => name === only);
    const options = { ...flags, profiles: this.#profiles, only: selected.map(([name]) => name) };
    await this.#commands(budget).up(this.#file(), options);
    const [claims, mounts] = [await this.#claims(), await this.#mounts()];
    const alive = new Set(claims.values());
    for (const [name, spec] of selected.length > 0 ? selected : this.#enabled()) {
      const donor = this.#donorOf(name);
      const shared = donor ? anonymousTargets('a', donor) : [];
      for (let replica = 1; replica <= (spec.kind === 'global' ? 1 : spec.scale); replica++) {
        const workload = replica === 1 ? name : `${name}-replica-${replica}`;
        const own = anonymousTargets(name, spec).filter((target) => !shared.includes(target));
        if (replica > 1 && own.length === 0) continue;
        const claimAt = (target: string) =>
          mounts.find((one) => one.workload === workload && one.target === target)?.claim ?? '';
        for (const key of spec.named) expect(claimAt(`/${key}`)).toBe(key);
        for (const target of [...own, ...shared]) {
          const identity = own.includes(target) ? `${name} ${target} ${replica}` : `a ${target} 1`;
          const [uid, earlier] = [claims.get(claimAt(target)), this.#anonymous.get(identity)];
          expect(uid, `the claim of ${identity}`).toEqual(earlier && alive.has(earlier) ? earlier : expect.any(String));
          expect([...this.#retired], `the claim of ${identity}`).not.toContain(uid);
          this.#anonymous.set(identity, uid ?? '');
        }
      }
    }
    expect(new Set(this.#anonymous.values()).size, 'distinct anonymous volumes').toBe(this.#anonymous.size);
  }

  /** The claims that Docker Compose's `down --volumes` would delete. */
  async #covered({ noFile, removeOrphans }: Command<'down'>): Promise<string[]> {
    const enabled = new Map(this.#enabled());
    const mounts = await this.#mounts();
    const isRemoved = (service: string) => noFile || enabled.has(service);
    const stays = (service: string) => !isRemoved(service) && (this.#services.has(service) || !removeOrphans);
    const named = noFile
      ? ['x', 'y']
      : [...enabled.values()].flatMap((one) => one.named).filter((key) => !this.#external.has(key));
    const anonymous = mounts
      .filter(({ service, claim }) => isRemoved(service) && claim.length > 1)
      .map(({ claim }) => claim);
    return [...named, ...anonymous].filter((claim) => !mounts.some((one) => one.claim === claim && stays(one.service)));
  }

  /** A restore takes the objects back to an earlier version of the file. The volumes stay as they are. */
  async #backUp(): Promise<void> {
    const { session } = this.#commands();
    const types = [...WORKLOAD_TYPES, ...SUPPORTING_TYPES];
    const saved = await Promise.all(
      (await findOwn(session, types)).map(async ({ type, name, metadata: { labels, annotations } }) => {
        const stored = await session.client.resource(type).get(this.#project, name);
        // The server generates a Job's selector, and the labels for it.
        const isGenerated = (key: string) =>
          key === 'status' || /(controller-uid|job-name)$/.test(key) || (type.kind === 'Job' && key === 'selector');
        const copy = JSON.stringify({ ...stored, metadata: { name, labels, annotations } }, (key, value) =>
          isGenerated(key) ? undefined : value,
        );
        const object: Draft<KubeObject> = JSON.parse(copy);
        return { type, name, object, at: { file: 'backup', line: 1, path: '' } };
      }),
    );
    const claims = await this.#claims();
    this.#restore = async () => {
      const now = await this.#claims();
      if ([...claims].some(([claim, uid]) => now.get(claim) !== uid)) return;
      await Promise.all((await findOwn(session, types)).map((found) => remove(session, found)));
      for (const manifest of saved) await apply(session, manifest);
    };
  }

  async #claims(): Promise<Map<string, string>> {
    const { items } = await this.#cluster.client.resource(persistentvolumeclaims).list(this.#project);
    return new Map(
      items.flatMap(({ metadata }) => (metadata.deletionTimestamp ? [] : [[metadata.name, metadata.uid]])),
    );
  }

  /** The claims of the workloads that have containers. */
  async #mounts() {
    const workloads = (await listWorkloads(this.#commands().session)).filter(({ isScaledToZero }) => !isScaledToZero);
    return workloads.flatMap(({ name: workload, metadata, template: { spec } }) =>
      (spec?.containers[0]?.volumeMounts ?? []).map(({ name, mountPath: target }) => ({
        workload,
        service: metadata.labels?.[SERVICE_LABEL] ?? '',
        target,
        claim: spec?.volumes?.find((one) => one.name === name)?.persistentVolumeClaim?.claimName ?? '',
      })),
    );
  }

  /** Waits for the deletions that an interrupted command began. */
  async #settle(): Promise<void> {
    const { session } = this.#commands();
    const found = await findOwn(session, [...WORKLOAD_TYPES, persistentvolumeclaims]);
    await Promise.all(found.filter(({ metadata }) => metadata.deletionTimestamp).map((one) => remove(session, one)));
  }
}

const PLAIN: Service = {
  kind: 'default',
  scale: 1,
  image: 'db',
  named: [],
  anonymous: true,
  inProfile: false,
  volumesFromA: false,
};

const anonymousTargets = (name: string, { image, anonymous }: Service) => [
  ...(anonymous ? [`/${name}`] : []),
  ...(image === 'db' ? [IMAGE_VOLUME] : []),
];

test('no sequence of operations loses a volume that Docker Compose would keep', async () => {
  const runs = fc.sample(
    fc.tuple(fc.record({ a: service, b: service }), fc.array(operation, { minLength: 20, maxLength: 20 })),
    {
      seed: testSeed(),
      numRuns: Number(process.env.COMPOSE_MODEL_RUNS ?? 6),
    },
  );
  const cluster = await startCluster();
  let deleted = 0;
  try {
    const start: Operation = {
      type: 'up',
      only: undefined,
      forceRecreate: false,
      removeOrphans: false,
      budget: Infinity,
    };
    for (const [run, [services, operations]] of runs.entries()) {
      const world = new World(cluster, `run-${run}`, services);
      const done: Operation[] = [];
      for (const operation of [start, ...operations]) {
        done.push(operation);
        deleted += await world.step(operation).catch((cause: unknown) => {
          throw new Error(`${cause}\nafter ${[services, ...done].map((one) => JSON.stringify(one)).join('\n')}`, {
            cause,
          });
        });
      }
    }
  } finally {
    await cluster.stop();
  }
  expect(deleted).toBeGreaterThan(0);
}, 600_000);
