// What the tests of the promises share: a site with a database, and a second application beside it.
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import type { CommandResult } from '../support/hosts/host.ts';
import {
  whyNoContainers,
  whyNoKubectl,
  whyNoLoopDevices,
  whyNoPostgres,
  whyNoProgram,
} from '../support/hosts/requirements.ts';
import { Application, Database, type Rows, type StorageClass } from './database.ts';
import { type Destination, damaged } from './destination.ts';
import type { Site, SiteNode } from './site.ts';

export const whyNoContract = (): string | undefined =>
  whyNoContainers() ??
  whyNoKubectl() ??
  whyNoPostgres() ??
  whyNoLoopDevices() ??
  whyNoProgram('restic', 'setfacl', 'setfattr', 'pgrep');

export interface Variant<S extends Site> {
  site(): Promise<S>;
  destination(site: S): Destination | Promise<Destination>;
  /** Of the data and the WAL. The database runs on the site's agent, if it has one. */
  readonly classes: readonly StorageClass[];
}

export interface Taken {
  readonly id: string;
  readonly rows: Rows;
}

/** A pause this long fails the database's liveness probe. */
export const FATAL_PAUSE_SECONDS = 11;
const livenessProbe = {
  httpGet: { port: 8080, path: '/passwd' },
  periodSeconds: 1,
  timeoutSeconds: 2,
  failureThreshold: 4,
};

export const outputOf = ({ stdout, stderr }: CommandResult): string => stdout + stderr;

export class Contract<S extends Site = Site> {
  readonly site: S;
  readonly operator: S['operator'];
  readonly destination: Destination;
  /** The database's. */
  readonly node: SiteNode;
  readonly shop: Database;
  /** It has one quiet volume, on the server. */
  readonly files: Application;
  #count = 0;
  #last: Taken | undefined;

  constructor(site: S, destination: Destination) {
    this.site = site;
    this.operator = site.operator;
    this.destination = destination;
    this.node = site.agent ?? site.server;
    this.shop = new Database(site.operator, 'shop');
    this.files = new Application(site.operator, 'files');
  }

  async deploy(classes: readonly StorageClass[]): Promise<void> {
    const { shop, files } = this;
    await Promise.all([
      shop.deploy(this.node.name, classes, { livenessProbe }),
      files.deploy(this.site.server.name, ['standard']),
    ]);
    for (const application of [shop, files]) {
      await application.kubectl('create secret generic token --from-literal=value=saved');
      await application.exec('head -c 1000000 /dev/urandom >/data/ballast');
    }
  }

  /** The command for another backup. */
  create(): string {
    return this.destination.create(`backup-${this.#count++}`);
  }

  /** Takes a backup that must be good. */
  async backUp(command = this.create()): Promise<Taken> {
    const rows = await this.shop.write();
    await this.operator.sh(command);
    const { id, isGood } = await this.newest();
    expect(isGood).toBe(true);
    this.#last = { id, rows };
    return this.#last;
  }

  /** A good backup, which an earlier test may have taken. */
  async anyBackup(): Promise<Taken> {
    return this.#last ?? this.backUp();
  }

  /** After the last one may have been deleted. */
  forgetBackup(): void {
    this.#last = undefined;
  }

  async newest(): Promise<{ id: string; isGood: boolean }> {
    const [newest] = await this.destination.list(1);
    if (!newest) throw new Error('no backup is listed');
    return newest;
  }

  /** Restores the database in place, and checks it. */
  async expectRestores({ id, rows }: Taken): Promise<void> {
    const live = await this.shop.write();
    await this.operator.sh(`${this.destination.restore(id)} --namespace shop --overwrite`);
    await this.shop.expectRows(rows, live);
  }

  /** Runs `work` while the application's claim data-db-0 is damaged in that backup. */
  async withDamage(id: string, application: Application, work: () => Promise<void>): Promise<void> {
    const [file = ''] = await this.destination.files(id, (await application.volumes())[0]);
    // Random bytes survive gzip as they are. A pack is encrypted, and mostly consists of them.
    const ballast = Buffer.from(await application.exec('tail -c 500000 /data/ballast | head -c 32 | base64'), 'base64');
    const bytes = await this.destination.read(file);
    const offset = Math.max(bytes.indexOf(ballast.subarray(0, 16)), bytes.indexOf(ballast.subarray(16)));
    if (file === id) expect(offset).toBeGreaterThan(0);
    const tenths = [1, 3, 5, 7, 9].map((tenth) => (bytes.length * tenth) / 10);
    await this.destination.write(file, damaged(bytes, file === id ? [offset] : tenths));
    try {
      await work();
    } finally {
      await this.destination.write(file, bytes);
    }
  }

  /** What `skiff status` says about backups. */
  async status(): Promise<string> {
    const { stdout } = await this.operator.attempt('skiff status');
    return /^. backups .*(\n .*)*/m.exec(stdout)?.[0] ?? '';
  }

  async isFailingInMetrics(): Promise<boolean> {
    return /^skiff_backup_failing\S* 1$/m.test(await this.operator.sh('kubectl get --raw /metrics'));
  }
}

/** Sets the variant up for the tests of the enclosing `describe`. */
export function useContract<S extends Site>(variant: Variant<S>): () => Contract<S> {
  let site: S | undefined;
  let contract: Contract<S>;
  beforeAll(async () => {
    site = await variant.site();
    contract = new Contract(site, await variant.destination(site));
    await contract.deploy(variant.classes);
  });
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') console.log(site?.logs());
  });
  afterAll(() => site?.[Symbol.asyncDispose]());
  return () => contract;
}
