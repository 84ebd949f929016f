import type { Pod, ResourceStatus } from '../../../../kube/api/core/v1.gen.ts';
import { qualifiedNameProblems } from '../../../../kube/api/machinery/names.ts';
import { KeyedLock } from '../../../../lib/async/keyed-lock.ts';
import { getOrCreate } from '../../../../lib/collections/get-or-create.ts';
import type { Logger } from '../../../../lib/log.ts';
import { podUid } from '../../container/pod.ts';
import { AllocationStore, type AllocationStoreOptions } from '../../plugins/allocation-store.ts';
import { reportIfSlow, type SlowCallOptions } from '../../util/slow-call.ts';
import type { ContainerEdits } from '../cdi/container-edits.ts';
import { DevicePluginClient } from './client.ts';
import { type Amounts, DeviceResource, RESTART_GRACE_MS } from './resource.ts';
import { API_VERSION, type ContainerResponse, type Topology } from './schema.ts';
import { choiceFor, choose, type Demand, demandsOf } from './selection.ts';

export interface DevicePluginsOptions extends AllocationStoreOptions, SlowCallOptions {
  readonly log: Logger;
  /** The pods that use the node, or may soon. */
  readonly activePods: () => readonly Pod[];
  /** The path on this node that a plugin means by a host path. */
  readonly hostPath: (path: string) => string;
  readonly onCapacityChange: () => void;
  /** The health of the pod's devices has changed, or it may be able to get them now. */
  readonly onPodChange: (uid: string) => void;
}

interface Assignment {
  readonly container: string;
  readonly resource: string;
  readonly ids: readonly string[];
  /** Absent after a reboot or the loss of the checkpoint: Allocate is then called again with the same IDs. */
  readonly response?: ContainerResponse;
  readonly needsPreStart?: boolean;
}

interface State {
  readonly resources: readonly (readonly [string, Amounts | null])[];
  readonly pods: readonly (readonly [string, readonly Assignment[]])[];
}

/** Device IDs by resource. */
type Note = Readonly<Record<string, readonly string[]>>;

export interface DeviceInfo {
  readonly resource: string;
  readonly id: string;
  readonly topology: Topology | null;
}

/** Assigns the devices of device plugins to containers. */
export class DevicePlugins {
  readonly #options: DevicePluginsOptions;
  readonly #store: AllocationStore<State, Note>;
  readonly #resources = new Map<string, DeviceResource>();
  readonly #pods = new Map<string, readonly Assignment[]>();
  /** By resource, so that a hung plugin delays only its own pods. */
  readonly #lock = new KeyedLock();
  /** Until this time, a resource without a plugin may belong to a plugin from the lost checkpoint. */
  #uncertainUntil = 0;

  constructor(options: DevicePluginsOptions, checkpointName: string) {
    this.#options = options;
    this.#store = new AllocationStore(options, checkpointName, 'skiff.dev/devices');
  }

  async restore(): Promise<void> {
    const { state, rebooted, corrupted, notes } = await this.#store.load();
    for (const [name, amounts] of state?.resources ?? []) this.#resource(name, amounts ?? undefined);
    for (const [uid, assignments] of state?.pods ?? [])
      this.#pods.set(uid, rebooted ? assignments.map((one) => ({ ...one, response: undefined })) : assignments);
    for (const { podUid, container, note } of notes) {
      for (const [resource, ids] of Object.entries(note)) {
        this.#resource(resource);
        this.#assign(podUid, { container, resource, ids });
      }
    }
    if (corrupted) this.#uncertainUntil = this.#options.clock.now() + RESTART_GRACE_MS;
    this.#save();
  }

  stop(): void {
    for (const resource of this.#resources.values()) resource.stop();
  }

  /** Connects to a plugin. Returns the function that disconnects it. */
  async register(name: string, socket: string, versions: readonly string[]): Promise<() => void> {
    if (!versions.includes(API_VERSION))
      throw new Error(`device plugin API version "${versions.join(', ')}" is not supported; use ${API_VERSION}`);
    if (!name.includes('/') || name.includes('kubernetes.io/') || qualifiedNameProblems(`requests.${name}`).length > 0)
      throw new Error(`the resource name "${name}" is invalid; use the form vendor.example/name`);
    const client = new DevicePluginClient(name, socket);
    const options = await client.options().catch((error: unknown) => {
      client.close();
      throw error;
    });
    const plugin = { ...options, client };
    const resource = this.#resource(name);
    resource.attach(plugin);
    return () => resource.detach(plugin);
  }

  amounts(): [string, Amounts][] {
    return [...this.#resources].flatMap(([name, { amounts }]): [string, Amounts][] =>
      amounts ? [[name, amounts]] : [],
    );
  }

  pods(): string[] {
    return [...this.#pods.keys()];
  }

  /** Ensures that every container of the pod has its devices. Nothing is assigned once `signal` is aborted. */
  async allocate(pod: Pod, signal: AbortSignal): Promise<void> {
    const uid = podUid(pod);
    for (const [name, demands] of Map.groupBy(demandsOf(pod), ({ resource }) => resource)) {
      if (demands.every((demand) => this.#assignment(uid, demand)?.response)) continue;
      const resource = this.#resources.get(name);
      if (!resource && this.#options.clock.now() < this.#uncertainUntil)
        throw new Error(`waiting for a device plugin to register ${name}, since the checkpoint was corrupted`);
      // Otherwise an administrator has advertised the resource in the Node's status.
      if (!resource) continue;
      const allocated = this.#lock.run(name, async () => {
        signal.throwIfAborted();
        const assignments = await this.#negotiate(uid, resource, demands);
        signal.throwIfAborted();
        for (const assignment of assignments) this.#assign(uid, assignment);
      });
      await reportIfSlow(this.#options, pod, `Device plugin ${name}`, allocated);
    }
    if (this.#pods.has(uid)) this.#save();
  }

  /** Calls PreStartContainer where a plugin wants it. */
  async containerEdits(pod: Pod, container: string): Promise<Partial<ContainerEdits>[]> {
    const assignments = this.#assignmentsOf(pod, container);
    if (assignments.length === 0) return [];
    for (const { resource, ids, needsPreStart } of assignments) {
      if (!needsPreStart) continue;
      const started = this.#resource(resource).plugin().client.preStart(ids);
      await reportIfSlow(this.#options, pod, `PreStartContainer of device plugin ${resource}`, started);
    }
    const note = Object.fromEntries(assignments.map(({ resource, ids }) => [resource, ids]));
    return [
      ...assignments.flatMap(({ response }) => (response ? editsOf(response, this.#options.hostPath) : [])),
      { annotations: this.#store.annotations(note) },
    ];
  }

  release(uid: string): void {
    const freed = new Set(this.#pods.get(uid)?.map(({ resource }) => resource));
    this.#pods.delete(uid);
    // The scheduler may already have assigned another pod that waits for these devices.
    for (const name of freed) this.#changed(name);
  }

  health(pod: Pod, container: string): ResourceStatus[] {
    return this.#assignmentsOf(pod, container).map(({ resource, ids }) => ({
      name: resource,
      resources: ids.map((id) => ({ resourceID: id, health: this.#resources.get(resource)?.health(id) ?? 'Unknown' })),
    }));
  }

  devicesOf(pod: Pod, container: string): DeviceInfo[] {
    return this.#assignmentsOf(pod, container).flatMap(({ resource, ids }) => this.#describe(resource, ids));
  }

  healthyDevices(): DeviceInfo[] {
    return [...this.#resources].flatMap(([name, resource]) => this.#describe(name, resource.healthyIds()));
  }

  /** All of a pod's devices of one resource or none, so that two pods cannot each hold half of what they need. */
  async #negotiate(uid: string, resource: DeviceResource, demands: readonly Demand[]): Promise<Assignment[]> {
    const { client, getPreferredAllocationAvailable, preStartRequired } = resource.plugin();
    const all = [...this.#pods.values()].flat();
    const taken = new Set(all.flatMap((one) => (one.resource === resource.name ? one.ids : [])));
    const unassigned = resource.healthyIds().filter((id) => !taken.has(id));
    const chosen = new Map(demands.map((demand) => [demand, this.#assignment(uid, demand)?.ids ?? []]));
    for (const [demand, held] of chosen) {
      if (held.length > 0) continue;
      const siblings = [...chosen].map(([{ finishes }, ids]) => ({ ids, finishes }));
      const choice = choiceFor(demand, siblings, unassigned);
      const available = choice.required.length + choice.free.length;
      if (available < demand.count) {
        const needs = `container ${demand.container} needs ${demand.count} of ${resource.name}`;
        throw new Error(`${needs}, and ${available} are healthy and free`);
      }
      const asks = getPreferredAllocationAvailable && choice.required.length < choice.size;
      chosen.set(demand, choose(choice, asks ? await client.preferred(choice) : []));
    }
    const assignments: Assignment[] = [];
    for (const [demand, ids] of chosen) {
      if (this.#assignment(uid, demand)?.response) continue;
      const unhealthy = ids.find((id) => resource.health(id) !== 'Healthy');
      if (unhealthy !== undefined)
        throw new Error(`device ${unhealthy} of ${resource.name} is unhealthy; delete the pod to get another device`);
      const { container } = demand;
      const response = await client.allocate(ids);
      assignments.push({ container, resource: resource.name, ids, response, needsPreStart: preStartRequired });
    }
    return assignments;
  }

  #resource(name: string, restored?: Amounts): DeviceResource {
    const { clock, log } = this.#options;
    const onChange = () => this.#changed(name);
    const onAbandoned = () => this.#forget(name);
    return getOrCreate(
      this.#resources,
      name,
      () => new DeviceResource(name, restored, { clock, log, onChange, onAbandoned }),
    );
  }

  #changed(name: string): void {
    this.#trySave();
    this.#options.onCapacityChange();
    for (const pod of this.#podsUsing(name)) this.#options.onPodChange(podUid(pod));
  }

  /** Drops a resource, unless a pod requests it: that pod would start without its devices. */
  #forget(name: string): void {
    if (this.#podsUsing(name).length > 0) return;
    this.#resources.get(name)?.stop();
    this.#resources.delete(name);
    this.#trySave();
  }

  #podsUsing(name: string): Pod[] {
    return this.#options.activePods().filter((pod) => demandsOf(pod).some(({ resource }) => resource === name));
  }

  #assign(uid: string, assignment: Assignment): void {
    const replaced = this.#assignment(uid, assignment);
    this.#pods.set(uid, [...(this.#pods.get(uid) ?? []).filter((one) => one !== replaced), assignment]);
  }

  #assignment(uid: string, { container, resource }: Pick<Demand, 'container' | 'resource'>): Assignment | undefined {
    return this.#pods.get(uid)?.find((one) => one.container === container && one.resource === resource);
  }

  #assignmentsOf(pod: Pod, container: string): Assignment[] {
    return (this.#pods.get(podUid(pod)) ?? []).filter((one) => one.container === container);
  }

  #describe(resource: string, ids: readonly string[]): DeviceInfo[] {
    return ids.map((id) => ({ resource, id, topology: this.#resources.get(resource)?.device(id)?.topology ?? null }));
  }

  #save(): void {
    const resources = [...this.#resources].map(([name, { amounts }]) => [name, amounts ?? null] as const);
    this.#store.save({ resources, pods: [...this.#pods] });
  }

  /** For changes that no pod depends on. */
  #trySave(): void {
    try {
      this.#save();
    } catch (error) {
      this.#options.log.warn({ err: error }, 'failed to write the device plugin checkpoint');
    }
  }
}

function editsOf(response: ContainerResponse, hostPath: (path: string) => string): Partial<ContainerEdits> {
  return {
    env: response.envs,
    annotations: response.annotations,
    cdiDevices: response.cdiDevices.map(({ name }) => name),
    devices: response.devices.map((device) => ({ ...device, hostPath: hostPath(device.hostPath) })),
    mounts: response.mounts.map((mount) => ({
      hostPath: hostPath(mount.hostPath),
      containerPath: mount.containerPath,
      readonly: mount.readOnly,
      propagation: 'PROPAGATION_PRIVATE',
    })),
  };
}
