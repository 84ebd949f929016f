import { MOVE_VOLUMES_ANNOTATION } from '../../src/addons/federation/api/names.ts';
import { templatedeletions } from '../../src/addons/federation/api/template-deletion.ts';
import { leaveFederation } from '../../src/addons/federation/commands/leave.ts';
import { taintMember } from '../../src/addons/federation/commands/taint.ts';
import { deployments, statefulsets } from '../../src/api/apps/v1.gen.ts';
import { jobs } from '../../src/api/batch/v1.gen.ts';
import { clusterprofiles } from '../../src/api/contracts/federation/cluster-profile.ts';
import { placements } from '../../src/api/contracts/federation/placement.ts';
import { type PlacementRules, propagationpolicies } from '../../src/api/contracts/federation/policies.ts';
import { namespaces, persistentvolumeclaims } from '../../src/api/core/v1.gen.ts';
import { unlessNotFound } from '../../src/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../src/api/machinery/resource.ts';
import type { WatchSession } from '../../src/client/client.ts';
import { waitFor } from '../../src/testing/wait-for.ts';
import { realClock } from '../../src/utils/async/clock.ts';
import { getOrCreate } from '../../src/utils/collections/get-or-create.ts';
import { seededRandom } from '../../src/utils/seeded-random.ts';
import { find, selectorFor, workload } from './federation.ts';
import { claimSpec, database, job, type Site } from './federation-site.ts';
import { type Backup, RestorableHub } from './restorable-hub.ts';

const kinds: readonly ResourceType[] = [statefulsets, deployments, jobs, persistentvolumeclaims];
const WAIT_MS = 60_000;
const divided = { replicaSchedulingType: 'Divided' } as const;

/** Workloads named "mobile-N" have a policy with move-volumes. */
const isMobile = (name: string) => name.startsWith('mobile');
/** "data-db-3-0" belongs to "db-3". Other claims stand for themselves. */
const ownerOf = (claim: string) => /^data-(.+)-\d+$/.exec(claim)?.[1] ?? claim;

/**
 * Runs random operations on a hub, and watches the members. The model is what the operations have permitted: which
 * claims may go, and that a workload, which starts with one replica, appears in one member and a Job only once.
 */
export class FederationModel {
  readonly log: string[] = [];
  readonly violations: string[] = [];
  readonly #hub: RestorableHub;
  readonly #sites: readonly Site[];
  readonly #namespace: string;
  readonly #random: () => number;
  readonly #watches: WatchSession[] = [];
  /** How many more claims of an owner may be deleted. */
  readonly #deletable = new Map<string, number>();
  /** The member of each creation of a workload's copy. */
  readonly #starts = new Map<string, string[]>();
  /** Restored from a backup that did not have it running: the hub cannot know what happened to it since. */
  readonly #forgotten = new Set<string>();
  #backup: (Backup & { readonly unstarted: readonly string[]; changed: boolean }) | undefined;
  #serial = 0;

  private constructor(hub: RestorableHub, sites: readonly Site[], seed: number) {
    this.#hub = hub;
    this.#sites = sites;
    this.#namespace = `seed-${seed}`;
    this.#random = seededRandom(seed);
  }

  static async run(sites: readonly Site[], seed: number, steps: number): Promise<FederationModel> {
    const model = new FederationModel(await RestorableHub.start(), sites, seed);
    try {
      await model.#setUp();
      for (let step = 0; step < steps && model.violations.length === 0; step++) await model.#step();
      await model.#converge();
    } catch (error) {
      model.violations.push(String(error));
    } finally {
      await model.#hub.stop();
      for (const watch of model.#watches) watch.stop();
      for (const { client } of sites)
        await client.resource(namespaces).delete('', model.#namespace).catch(unlessNotFound);
    }
    return model;
  }

  #pick<T>(items: readonly T[]): T {
    const item = items[Math.floor(this.#random() * items.length)];
    if (item === undefined) throw new Error('nothing to pick from');
    return item;
  }

  #watch(site: Site, type: ResourceType, event: string, listener: (name: string) => void): void {
    const handler = {
      event: (seen: string, { metadata }: KubeObject) => seen === event && listener(metadata.name),
      end() {},
    };
    this.#watches.push(site.client.resource(type).watch(this.#namespace, {}, handler));
  }

  async #setUp(): Promise<void> {
    for (const site of this.#sites) {
      this.#watch(site, persistentvolumeclaims, 'DELETED', (name) => {
        const left = this.#deletable.get(ownerOf(name)) ?? 0;
        if (left <= 0) this.violations.push(`${site.name} lost the claim ${name}`);
        this.#deletable.set(ownerOf(name), left - 1);
      });
      for (const type of [statefulsets, deployments, jobs])
        this.#watch(site, type, 'ADDED', (name) => {
          const starts = getOrCreate(this.#starts, name, (): string[] => []);
          starts.push(site.name);
          if (isMobile(name) || this.#forgotten.has(name)) return;
          if ((type === jobs ? starts.length : new Set(starts).size) > 1)
            this.violations.push(`${name} started in ${starts.join(', then in ')}`);
        });
    }
    await this.#hub.client.resource(namespaces).create('', { metadata: { name: this.#namespace } });
    for (const site of this.#sites.slice(0, 2)) await site.join(this.#hub);
    for (const name of ['all', 'mobile']) await this.#putPolicy(name);
    for (const prefix of ['db', 'mobile', 'app', 'job']) await this.#create(prefix);
    await waitFor(() => this.#starts.size === 4 || undefined, WAIT_MS);
  }

  async #putPolicy(name: string, more: PlacementRules = {}): Promise<void> {
    const mobile = { operator: name === 'mobile' ? 'Exists' : 'DoesNotExist', key: 'mobile' };
    const spec = {
      resourceSelectors: [statefulsets, deployments, jobs].map((type) => ({
        ...selectorFor(type),
        labelSelector: { matchExpressions: [mobile] },
      })),
      ...(name === 'urgent' && { priority: 9, preemption: 'Always' }),
      placement: {
        clusterAffinity: { labelSelector: { matchLabels: { tier: 'a' } } },
        clusterTolerations: [{ key: 'cluster.karmada.io/unreachable', operator: 'Exists', tolerationSeconds: 0 }],
        replicaScheduling: divided,
        ...more,
      },
    };
    const annotations = name === 'mobile' ? { [MOVE_VOLUMES_ANNOTATION]: 'true' } : {};
    const patch = { type: 'apply', body: { metadata: { name, annotations }, spec } } as const;
    await this.#hub.client.resource(propagationpolicies).patch(this.#namespace, name, patch, { fieldManager: 'test' });
  }

  async #create(prefix: string): Promise<string> {
    const { client } = this.#hub;
    const name = `${prefix}-${++this.#serial}`;
    if (prefix === 'job') await client.resource(jobs).create(this.#namespace, job(name));
    else if (prefix === 'app') {
      const claimName = `files-${name}`;
      await client
        .resource(persistentvolumeclaims)
        .create(this.#namespace, { metadata: { name: claimName }, spec: claimSpec });
      const volumes = [{ name: 'files', persistentVolumeClaim: { claimName } }];
      await client.resource(deployments).create(this.#namespace, workload(name, 1, { volumes }));
    } else await client.resource(statefulsets).create(this.#namespace, this.#database(name, 1));
    return name;
  }

  #database(name: string, replicas: number) {
    return database(name, replicas, isMobile(name) ? { mobile: '' } : {});
  }

  async #live<T extends KubeObject>(type: ResourceType<T>): Promise<readonly T[]> {
    const { items } = await this.#hub.client.resource(type).list(this.#namespace);
    return items.filter(({ metadata }) => !metadata.deletionTimestamp);
  }

  /** A workload that has not started yet may start anywhere, in several members too. */
  async #withStarted<T extends KubeObject>(type: ResourceType<T>, work: (name: string, object: T) => Promise<unknown>) {
    const objects = (await this.#live(type)).filter(
      ({ metadata }) => type.kind === 'PersistentVolumeClaim' || this.#starts.has(metadata.name),
    );
    if (objects.length === 0) return 'nothing';
    const object = this.#pick(objects);
    return `${object.metadata.name} ${await work(object.metadata.name, object)}`;
  }

  async #withMember(work: (name: string) => Promise<unknown>) {
    const { items } = await this.#hub.client.resource(clusterprofiles).list('');
    if (items.length === 0) return 'nothing';
    const { name } = this.#pick(items).metadata;
    return `${name} ${await work(name)}`;
  }

  #permit(owner: string, count: number): void {
    this.#deletable.set(owner, (this.#deletable.get(owner) ?? 0) + count);
  }

  /** After these, a member or a copy that the backup lacks can no longer be asked. */
  #outdateBackup(): void {
    if (this.#backup) this.#backup.changed = true;
  }

  readonly #operations: Readonly<Record<string, () => Promise<unknown>>> = {
    create: () => this.#create(this.#pick(['db', 'mobile', 'app', 'job', 'job'])),
    scale: () =>
      this.#withStarted(statefulsets, async (name, { spec }) => {
        const replicas = this.#pick([0, 1, 2, 3, 3]);
        this.#permit(name, Math.max(0, (spec.replicas ?? 0) - replicas));
        await this.#patch(statefulsets, name, { spec: { replicas } });
        return replicas;
      }),
    unmount: () =>
      this.#withStarted(deployments, async (name) => {
        // Without its volume it is free to move.
        this.#forgotten.add(name);
        await this.#patch(deployments, name, { spec: { template: { spec: { volumes: null } } } });
      }),
    delete: () => {
      const type = this.#pick(kinds);
      return this.#withStarted(type, async (name) => {
        const propagationPolicy = this.#pick(['Background', 'Foreground', 'Orphan'] as const);
        if (propagationPolicy !== 'Orphan' || type.kind === 'PersistentVolumeClaim')
          this.#permit(name, Number.MAX_VALUE);
        this.#outdateBackup();
        await this.#hub.client.resource(type).delete(this.#namespace, name, { propagationPolicy });
        return propagationPolicy;
      });
    },
    recreate: () =>
      this.#withStarted(statefulsets, async (name, { spec }) => {
        const api = this.#hub.client.resource(statefulsets);
        this.#outdateBackup();
        await api.delete(this.#namespace, name, { propagationPolicy: 'Orphan' });
        await waitFor(async () => !(await find(this.#hub, statefulsets, this.#namespace, name)), WAIT_MS);
        await api.create(this.#namespace, this.#database(name, spec.replicas ?? 1));
      }),
    editPolicy: async () => {
      const name = this.#pick(['all', 'mobile', 'mobile', 'urgent']);
      const clusterNames = [this.#pick(this.#sites).name];
      const staticWeightList = [{ targetCluster: { clusterNames }, weight: 5 }];
      const rules = this.#pick<PlacementRules>([
        {},
        { clusterAffinity: { clusterNames } },
        { replicaScheduling: { ...divided, weightPreference: { staticWeightList } } },
      ]);
      await this.#putPolicy(name, rules);
      return `${name} ${JSON.stringify(rules)}`;
    },
    deletePolicy: async () => {
      const name = this.#pick(['all', 'mobile', 'urgent']);
      await this.#hub.client.resource(propagationpolicies).delete(this.#namespace, name).catch(unlessNotFound);
      return name;
    },
    relabel: () =>
      this.#withMember(async (name) => {
        const body = { metadata: { labels: { tier: this.#pick(['a', 'b']) } } };
        await this.#hub.client.resource(clusterprofiles).patch('kube-system', name, { type: 'merge', body });
        return body.metadata.labels.tier;
      }),
    taint: () =>
      this.#withMember(async (name) => {
        const changes = this.#pick([['x:NoExecute'], ['x:NoSchedule'], ['x:NoSchedule', 'x-']]);
        await taintMember(this.#hub.client, name, changes, realClock.now());
        return changes;
      }),
    join: async () => {
      const site = this.#pick(this.#sites);
      this.#outdateBackup();
      await this.#hub.resume();
      await site.join(this.#hub);
      return site.name;
    },
    leave: () => this.#withMember((name) => leaveFederation(this.#hub.client, { name, force: true }).then(() => '')),
    partition: async () => {
      const site = this.#pick(this.#sites);
      site.reachable = false;
      return site.name;
    },
    heal: async () => {
      for (const site of this.#sites) site.reachable = true;
    },
    crash: () => this.#hub.crash(),
    disable: () => this.#hub.disable(),
    backUp: async () => {
      const started = (await this.#live(placements))
        .filter(({ spec }) => spec.assignments?.some(({ created }) => created || spec.template.kind !== 'Job'))
        .map(({ spec }) => spec.template.name);
      const all = (await Promise.all(kinds.map((type) => this.#live(type))))
        .flat()
        .map(({ metadata }) => metadata.name);
      const unstarted = all.filter((name) => !started.includes(name));
      this.#backup = { ...(await this.#hub.backUp()), unstarted, changed: false };
    },
    restore: async () => {
      if (!this.#backup) return this.#operations.backUp?.().then(() => 'nothing, backed up');
      for (const name of this.#backup.changed ? this.#backup.unstarted : []) this.#forgotten.add(name);
      return this.#hub.restore(this.#backup);
    },
  };

  #patch<T extends KubeObject>(type: ResourceType<T>, name: string, body: object): Promise<T> {
    return this.#hub.client.resource(type).patch(this.#namespace, name, { type: 'merge', body });
  }

  async #step(): Promise<void> {
    const name = this.#pick([...Object.keys(this.#operations), 'create', 'scale', 'scale', 'editPolicy', 'heal']);
    this.log.push(name);
    this.log.push(`${this.log.pop()} ${(await this.#operations[name]?.()) ?? ''}`);
    // The next operation sometimes meets a hub that is still down.
    if (this.#random() < 0.6) await this.#hub.resume();
    await realClock.sleep(this.#pick([0, 30, 150]));
  }

  /** With every member back, each recorded deletion is carried out and no template is left terminating. */
  async #converge(): Promise<void> {
    await this.#hub.resume();
    for (const site of this.#sites) await site.join(this.#hub);
    const { client } = this.#hub;
    await waitFor(async () => {
      const deletions = (await client.resource(templatedeletions).list('')).items;
      const lists = await Promise.all([...kinds, placements].map((type) => client.resource<KubeObject>(type).list('')));
      return (
        deletions.every(({ spec }) => spec.pending.length === 0) &&
        lists.every(({ items }) => items.every(({ metadata }) => !metadata.deletionTimestamp))
      );
    }, WAIT_MS);
    await realClock.sleep(300);
  }
}
