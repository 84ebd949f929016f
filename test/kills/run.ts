// npm run kills [-- TIMES [SEED [large]]]: kills a server TIMES times, 100 by default, while controllers are working.
// Exits with 1 if an invariant was violated.
import { kills, LARGE } from './kills.ts';

const times = Number(process.argv[2] ?? 100);
const seed = Number(process.argv[3] ?? Math.floor(Math.random() * 2 ** 32));
if (!Number.isSafeInteger(times) || !Number.isSafeInteger(seed)) {
  console.error('usage: npm run kills [-- TIMES [SEED [large]]]');
  process.exit(2);
}
console.log(`seed ${seed}`);
const broken = await kills({ seed, times, size: process.argv[4] === 'large' ? LARGE : undefined, say: console.log });
for (const rule of broken) console.error(rule);
console.log(`seed ${seed}: killed ${times} times, ${broken.length} rules broken`);
process.exit(broken.length > 0 ? 1 : 0);
