import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { beforeAll, it } from 'vitest';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { scenarios } from './client-node/scenarios.ts';

const program = fileURLToPath(new URL('./client-node-scenarios.ts', import.meta.url));

interface Outcome {
  readonly name: string;
  readonly ok: boolean;
  readonly error?: string;
}

// The client must run in the cluster's network namespace, so a child process runs the scenarios and reports here.
export function clientNodeSuite(borrow: BorrowCluster): void {
  const outcomes = new Map(scenarios.map(({ name }) => [name, Promise.withResolvers<Outcome>()]));
  let cluster: SkiffCluster;

  beforeAll(async () => {
    cluster = await borrow();
    const child = cluster.namespace.spawn(process.execPath, [program, cluster.dataDir], cluster.env);
    if (!child.stdout) throw new Error('the program has no output');
    let problems = '';
    child.stderr?.on('data', (chunk: Buffer) => {
      problems += chunk.toString();
    });
    createInterface(child.stdout).on('line', (line) => {
      const outcome = JSON.parse(line) as Outcome;
      outcomes.get(outcome.name)?.resolve(outcome);
    });
    child.on('close', (code) => {
      const error = `the program ended with ${code}: ${problems}`;
      for (const [name, { resolve }] of outcomes) resolve({ name, ok: false, error });
    });
  });

  for (const { name } of scenarios) {
    it(name, async () => {
      const outcome = await outcomes.get(name)?.promise;
      if (!outcome?.ok) throw new Error(outcome?.error);
    });
  }
}
