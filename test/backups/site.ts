// A cluster whose volumes and backups are on small disks of their own, so that a test can fill, freeze and lose them.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BASE_IMAGE, EngineHost } from '../support/hosts/engine-host.ts';
import type { Host } from '../support/hosts/host.ts';
import { Lan, type Machine } from '../support/hosts/machines.ts';
import type { PrivateHost } from '../support/hosts/private-host.ts';
import { assembleBaseImage } from '../support/hosts/programs/base-image.ts';
import { podmanDir } from '../support/hosts/requirements.ts';
import { postgresImage } from '../support/hosts/workloads/postgres-image.ts';

export class Disk {
  readonly host: Host;
  readonly path: string;
  readonly #image: string;

  constructor(host: PrivateHost, name: string, path: string) {
    this.host = host;
    this.path = path;
    this.#image = join(host.dir, `${name}.img`);
  }

  async format(): Promise<this> {
    await this.host.sh(`rm -f ${this.#image}; truncate -s 2G ${this.#image}; mkfs.ext4 -qm0 ${this.#image}`);
    await this.mount();
    return this;
  }

  async mount(): Promise<void> {
    await this.host.sh(`mkdir -p ${this.path}; mount -o loop,noinit_itable ${this.#image} ${this.path}`);
  }

  /** ext4 releases blocks when it syncs, so one round may leave more room. */
  async fill(roomKb: number): Promise<void> {
    await this.host.sh(`cd ${this.path}; touch .filler
      for round in 1 2; do fallocate -l 2G .filler || true; sync -f .; done; truncate -s -${roomKb}K .filler`);
  }

  async makeRoom(): Promise<void> {
    await this.host.sh(`rm -f ${this.path}/.filler; sync -f ${this.path}`);
  }
}

export interface SiteNode {
  readonly name: string;
  /** DATA_DIR/volumes. Its host sees the processes of the node's pods. */
  readonly disk: Disk;
}

export interface Site extends AsyncDisposable {
  /** Where `skiff` and `kubectl` run. */
  readonly operator: Host;
  readonly server: SiteNode;
  readonly agent?: SiteNode;
  readonly target: Disk;
  logs(): string;
}

/** A paused pod ignores SIGKILL in cgroup v1, so a failed test could not remove its host. */
const THAW = `findmnt -rno SOURCE,TARGET | while read -r source target; do
    case $source:$target in /dev/loop*:/var/lib/?* | /dev/loop*:$T/?*) fsfreeze -u "$target" || true ;; esac
  done
  for file in $(find /sys/fs/cgroup -name freezer.state); do echo THAWED >$file; done`;

export interface MachineNode extends SiteNode {
  readonly machine: Machine;
}

async function addNode(lan: Lan, name: string): Promise<MachineNode> {
  const machine = await lan.add(name);
  return { name, machine, disk: await new Disk(machine, 'volumes', '/var/lib/skiff/volumes').format() };
}

/** The server "a", and optionally the agent "b" on a second machine. */
export class NativeSite implements Site {
  readonly lan: Lan;
  readonly operator: Machine;
  readonly server: MachineNode;
  readonly agent: MachineNode | undefined;
  readonly target: Disk;
  readonly image: string;

  private constructor(lan: Lan, image: string, server: MachineNode, agent: MachineNode | undefined) {
    this.lan = lan;
    this.image = image;
    this.server = server;
    this.agent = agent;
    this.operator = server.machine;
    this.target = new Disk(server.machine, 'nas', join(server.machine.dir, 'nas'));
  }

  static async start({ hasAgent = false, flags = '' } = {}): Promise<NativeSite> {
    const lan = await Lan.create();
    try {
      const [image, server] = [await postgresImage(lan.gateway.dir), await addNode(lan, 'a')];
      const site = new NativeSite(lan, image, server, hasAgent ? await addNode(lan, 'b') : undefined);
      await site.target.format();
      await site.operator.sh(`skiff up --node-ip ${server.machine.address} ${flags}; skiff image load ${image}`);
      await site.joinAgent();
      return site;
    } catch (error) {
      await lan[Symbol.asyncDispose]();
      throw error;
    }
  }

  async joinAgent(): Promise<void> {
    await this.agent?.machine.join(this.operator, 'agent');
    await this.agent?.machine.sh(`skiff image load ${this.image}`);
  }

  /** Cuts the power, and boots with an empty disk for volumes or with no data at all. It does not start Skiff. */
  async replace({ machine, disk }: MachineNode, what: 'disk' | 'machine'): Promise<void> {
    await machine.powerOff();
    if (what === 'machine') rmSync(machine.dataDir, { recursive: true });
    await machine.powerOn();
    await disk.format();
    if (machine === this.operator) await this.target.mount();
  }

  logs(): string {
    return this.lan.machines.map((machine) => machine.logs()).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of [this.lan.gateway, ...this.lan.machines]) if (host.isOn) await host.attempt(THAW);
    await this.lan[Symbol.asyncDispose]();
  }
}

/** A cluster of the container driver, in Podman. */
export async function startDriverSite(): Promise<Site> {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-driver-'));
  // A copy, because the checkout's command may rebuild its files while the image is made of them.
  cpSync(join(import.meta.dirname, '../../dist'), join(dir, 'dist'), { recursive: true });
  const files = { programs: join(podmanDir, 'root'), baseImage: assembleBaseImage(dir, podmanDir) };
  const operator = await EngineHost.create('podman', files, join(dir, 'dist/skiff.mjs'));
  const { machine } = operator;
  const remove = async () => {
    await machine.attempt(THAW);
    await machine.remove();
    rmSync(dir, { recursive: true });
  };
  try {
    const target = await new Disk(machine, 'nas', join(machine.dir, 'home/nas')).format();
    await operator.sh(`skiff up --driver podman --base-image ${BASE_IMAGE}; skiff down`);
    const dataDir = await machine.sh('dirname $(find /var/lib/containers/storage/volumes -name admin.kubeconfig)');
    const disk = await new Disk(machine, 'volumes', join(dataDir, 'volumes')).format();
    await operator.sh(`skiff up; skiff image load ${await postgresImage(dir)}`);
    const name = await operator.sh('kubectl get nodes -o jsonpath={.items[0].metadata.name}');
    return { operator, server: { name, disk }, target, logs: () => '', [Symbol.asyncDispose]: remove };
  } catch (error) {
    await remove();
    throw error;
  }
}
