// npm run durability [-- KILLS [SEED]]
import { type Counts, runDurability } from './durability.ts';

const [kills = 1000, seed = Date.now() % 2 ** 31] = process.argv.slice(2).map(Number);
if (![kills, seed].every(Number.isSafeInteger)) {
  console.error('usage: npm run durability [-- KILLS [SEED]]');
  process.exit(2);
}
const describe = (counts: Counts) =>
  `${counts.kills} kills, ${counts.backups} backups restored, revision ${counts.acknowledged}`;
console.log(`seed ${seed}`);
const total = await runDurability(kills, seed, (counts) => counts.kills % 100 === 0 && console.log(describe(counts)));
console.log(`no acknowledged write is missing: ${describe(total)}`);
