import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { allVerbs, findingsOf, type Result, summaryOf, type Verb } from './results.ts';
import { runCases } from './supervisor.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    verbs: { type: 'string', default: allVerbs.join() },
    addons: { type: 'string', default: 'federation,queues,grid,helm,ingress,gateway' },
    items: { type: 'string', default: '1000000' },
    shard: { type: 'string', default: '0/1' },
    sample: { type: 'string', default: '0' },
    seed: { type: 'string', default: '1' },
    idle: { type: 'string' },
    seconds: { type: 'string' },
    counts: { type: 'boolean', default: false },
    results: { type: 'string' },
  },
});

function whole(flag: string, text: string | undefined): number {
  if (!/^\d+$/.test(text ?? '')) throw new Error(`--${flag}: "${text}" is not a whole number`);
  return Number(text);
}

function verbNamed(name: string): Verb {
  const verb = allVerbs.find((one) => one === name);
  if (!verb) throw new Error(`--verbs: there is no verb "${name}"; choose from ${allVerbs.join(', ')}`);
  return verb;
}

const file = values.results;
const lines = file && existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : [];
const results = lines.map((line): Result => JSON.parse(line));
let findings = 0;
const print = (result: Result): void => {
  for (const finding of findingsOf(result, values.counts ? 'counts' : 'cpu')) {
    findings++;
    console.log(finding);
  }
};
results.forEach(print);

const [shard, shards] = values.shard.split('/');
const finished = await runCases(
  {
    only: values.only,
    verbs: [...new Set(['create', ...values.verbs.split(',')])].map(verbNamed),
    addons: values.addons.split(',').filter(Boolean),
    items: whole('items', values.items),
    shard: [whole('shard', shard), whole('shard', shards)],
    sample: whole('sample', values.sample),
    seed: whole('seed', values.seed),
    counts: values.counts,
    idleMs: values.idle === undefined ? undefined : whole('idle', values.idle),
    done: results.map(({ id }) => id),
  },
  (result) => {
    results.push(result);
    if (file) appendFileSync(file, `${JSON.stringify(result)}\n`);
    print(result);
  },
  values.seconds === undefined ? undefined : AbortSignal.timeout(whole('seconds', values.seconds) * 1000),
);
console.log(summaryOf(results).join('\n'));
if (!finished) console.log('Stopped by --seconds. Run again with the same --results to continue.');
process.exitCode = findings > 0 || !finished ? 1 : 0;
