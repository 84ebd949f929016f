// Plays one scenario, and throws if Skiff breaks a promise. README.md has the steps.
import assert from 'node:assert/strict';
import { Chance } from '../fuzz/chance.ts';
import type { CommandResult } from '../support/hosts/host.ts';
import { Database, patiently, type Rows } from './database.ts';
import { type Destination, damaged } from './destination.ts';
import type { Loss, Scenario, Strike } from './scenario.ts';
import type { MachineNode, NativeSite } from './site.ts';
import { type Outcome, runNoted, runUnder, type Stage } from './strikes.ts';

interface GoodBackup {
  readonly id: string;
  /** What was acknowledged before it began. */
  readonly rows: Rows;
  mayBeDamaged?: boolean;
}

const MAX_ROUNDS = 5;
const succeeded = ({ code }: CommandResult) => code === 0;
const namesDamage = ({ stdout, stderr }: CommandResult) => /(?<!no backup or volume is )damaged/.test(stdout + stderr);

export class Incident implements Stage {
  readonly site: NativeSite;
  readonly database: Database;
  readonly chance: Chance;
  node: MachineNode;
  readonly transcript: string[] = [];
  /** The faults that hit, and what became of each backup. */
  readonly counted: string[] = [];
  readonly #scenario: Scenario;
  readonly #destination: Destination;
  readonly #started = performance.now();
  readonly #seen = new Set<string>();
  /** Newest first. */
  readonly #good: GoodBackup[] = [];
  #usualMs = 0;
  #isDataLost = false;
  #isAgentLost = false;

  constructor(site: NativeSite, destination: Destination, scenario: Scenario) {
    this.site = site;
    this.node = site[scenario.node] ?? site.server;
    this.database = new Database(site.operator, `seed-${scenario.seed}`);
    this.chance = new Chance(~scenario.seed);
    this.#scenario = scenario;
    this.#destination = destination;
  }

  readonly note = (text: string): void => {
    this.transcript.push(`[${((performance.now() - this.#started) / 1000).toFixed(1)} s] ${text}`);
  };

  async play(): Promise<void> {
    const { classes, isDamaged, loss, restore } = this.#scenario;
    await this.database.deploy(this.node.name, classes);
    await this.#backUp([]);
    await this.#untilAllHit('backup', (strikes) => this.#backUp(strikes));
    if (isDamaged) await this.#damage();
    const [newest, ...older] = this.#good;
    assert(newest);
    const live = await this.database.write();
    if (loss) await this.#lose(loss);
    await this.#recover(newest, restore, live);
    for (const backup of older) await this.#check(backup);
    await this.site.operator.sh(`kubectl delete namespace ${this.database.namespace} --timeout=120s`);
    await patiently(async () => assert.equal(await this.site.operator.sh('kubectl get pv -o name'), ''));
    if (this.#isAgentLost) await this.site.joinAgent();
  }

  /** A fault that came too late strikes a repetition of the command, and earlier. */
  async #untilAllHit(
    phase: Strike['phase'],
    run: (strikes: readonly Strike[]) => Promise<Outcome>,
    isDue = (_: Strike) => true,
  ): Promise<void> {
    let left = this.#scenario.strikes.filter((strike) => strike.phase === phase && isDue(strike));
    for (let round = 0; left.length > 0; round++) {
      assert(round < MAX_ROUNDS, `${left.map(({ kind }) => kind)} never hit`);
      const { hits } = await run(left);
      this.counted.push(...hits.map(({ kind }) => `${kind} in a ${phase}`));
      left = left.filter((strike) => !hits.includes(strike));
      if (hits.length === 0)
        left = left.map((one) => ({ ...one, moment: one.moment === 'critical' ? 0.2 : one.moment / 3 }));
    }
  }

  async #backUp(strikes: readonly Strike[]): Promise<Outcome> {
    const [rows, started] = [await this.database.write(), performance.now()];
    const outcome = await runUnder(this, this.#destination.create(`backup-${this.#seen.size}`), strikes, this.#usualMs);
    // The first backup to a repository also creates those of the volumes.
    this.#usualMs ||= (performance.now() - started) * (this.#scenario.destination === 'file' ? 1 : 0.6);
    const isCalledGood = outcome.results.some(succeeded);
    assert(isCalledGood || strikes.length > 0, 'a backup failed without a fault');
    await this.database.expectRows(rows);
    await this.database.expectAfterHook();
    const added = (await this.#destination.list()).filter(({ id }) => !this.#seen.has(id));
    for (const { id } of added) this.#seen.add(id);
    const good = added.filter(({ isGood }) => isGood);
    assert(good.length > 0 || !isCalledGood, 'the command succeeded, but the list has no new good backup');
    this.#good.unshift(...good.map(({ id }) => ({ id, rows })));
    return outcome;
  }

  /** Damages one file after another until `verify` notices. The backup after that has no excuse. */
  async #damage(): Promise<void> {
    const [{ chance }, [newest]] = [this, this.#good];
    assert(newest);
    for (const backup of this.#scenario.destination === 'file' ? [newest] : this.#good) backup.mayBeDamaged = true;
    const files = await this.#destination.files(newest.id);
    for (;;) {
      const [file] = files.splice(chance.below(files.length), 1);
      assert(file, 'verify notices no damage');
      const bytes = await this.#destination.read(file);
      const offset = chance.below(bytes.length - 16);
      this.note(`! damage to ${file} at ${offset} of ${bytes.length}`);
      await this.#destination.write(file, damaged(bytes, [offset]));
      const result = await runNoted(this, `skiff backup verify ${newest.id}`);
      if (succeeded(result)) continue;
      assert(namesDamage(result), 'verify does not name the damage');
      break;
    }
    this.counted.push('damage');
    await this.#backUp([]);
  }

  async #lose(loss: Loss): Promise<void> {
    const { site, node } = this;
    this.note(`! ${loss}`);
    if (loss === 'lost volume') {
      const volumes = await this.database.volumes();
      const lost = this.chance.pick([...volumes, volumes.join(' ')]);
      this.note(`! ${lost} of ${volumes}`);
      await patiently(() => node.machine.sh(`cd ${node.disk.path}; rm -rf ${lost}`));
    } else await site.replace(node, loss === 'lost disk' ? 'disk' : 'machine');
    if (loss === 'lost disk') await node.machine.sh('skiff up');
    if (loss === 'lost node' && node === site.agent) {
      await site.operator.sh(`kubectl delete node ${node.name}`);
      this.node = site.server;
      this.#isAgentLost = true;
    }
    this.#isDataLost = true;
    this.counted.push(loss);
  }

  #overwrite(id: string): string {
    return `${this.#destination.restore(id)} --namespace ${this.database.namespace} --overwrite`;
  }

  /** Restores under faults. The operator's only remedy is to repeat the command. */
  async #recover({ id, rows }: GoodBackup, how: Scenario['restore'], live: Rows): Promise<void> {
    const { operator, image } = this.site;
    const flags = how === 'all' ? `--overwrite ${this.#isDataLost ? this.#destination.access : ''}` : '';
    let command = how === 'namespace' ? this.#overwrite(id) : `${this.#destination.restore(id)} --${how} ${flags}`;
    if (how === 'all' && !this.#isDataLost) await operator.sh('skiff down');
    let [isDone, isUntouched] = [false, how === 'namespace'];
    const run = async (strikes: readonly Strike[]) => {
      const outcome = await runUnder(this, command, strikes, this.#usualMs);
      isDone = outcome.results.every(succeeded);
      isUntouched &&= outcome.results.every(({ stderr }) => /nothing was changed/i.test(stderr));
      if (isUntouched) await this.database.expectRows(live);
      if (!isDone || how === 'all') return outcome;
      await this.database.expectRows(rows, live);
      // Nothing is missing now, so a fault that is still due needs other work to strike.
      command = this.#overwrite(id);
      return outcome;
    };
    // An agent gets its part of a whole restore only after the next start.
    const isLate = ({ kind, phase }: Strike) =>
      how === 'all' && this.node === this.site.agent && phase === 'restore' && kind === 'full node disk';
    await this.#untilAllHit('restore', run, (strike) => !isLate(strike));
    if (!isDone) await run([]);
    assert(isDone, 'a good backup does not restore');
    if (how === 'all') {
      if (this.#scenario.strikes.some(isLate)) await this.#deliverToFullDisk();
      else await operator.sh(`skiff up; ${this.#isDataLost ? `skiff image load ${image}` : ''}`);
      await this.database.expectRows(rows, live);
    }
    this.counted.push('backup restored');
  }

  async #deliverToFullDisk(): Promise<void> {
    const { operator } = this.site;
    await this.node.disk.fill(4096);
    await operator.sh('skiff up');
    await patiently(async () => assert.match(await operator.sh('skiff volume list 2>&1'), /not enough space/));
    await this.node.disk.makeRoom();
    this.counted.push('full node disk in a restore');
  }

  async #check({ id, rows, mayBeDamaged }: GoodBackup): Promise<void> {
    const live = await this.database.write();
    const result = await runNoted(this, this.#overwrite(id));
    if (succeeded(result)) await this.database.expectRows(rows, live);
    else {
      assert(mayBeDamaged && namesDamage(result), 'a good backup does not restore');
      await this.database.expectRows(live);
    }
    this.counted.push(succeeded(result) ? 'backup restored' : 'backup refused as damaged');
  }
}
