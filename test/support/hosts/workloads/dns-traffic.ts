// Usage: node dns-traffic.ts SERVER=NAME...
// Asks each server 50 times a second, without retries, until standard input closes. Then prints a DnsReport.

import { Resolver } from 'node:dns/promises';

export interface DnsReport {
  answered: number;
  readonly failures: string[];
}

const report: DnsReport = { answered: 0, failures: [] };
const pending = new Set<Promise<unknown>>();
let count = 0;

function ask(target: string): void {
  const [server = '', name = ''] = target.split('=');
  const resolver = new Resolver({ timeout: 8000, tries: 1 });
  resolver.setServers([server]);
  // "*" becomes a new label each time, which no cache has.
  const query = resolver.resolve4(name.replace('*', `n${count++}`)).then(
    () => report.answered++,
    (error) => report.failures.push(`${new Date().toISOString()} ${target} ${error.code}`),
  );
  pending.add(query);
  void query.then(() => pending.delete(query));
}

const timer = setInterval(() => process.argv.slice(2).forEach(ask), 20);
console.log('ready');
process.stdin.resume().on('end', async () => {
  clearInterval(timer);
  await Promise.all(pending);
  console.log(JSON.stringify(report));
});
