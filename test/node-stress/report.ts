/** Prints timestamped lines, and counts failures by kind. */
export class Report {
  readonly failures = new Map<string, number>();

  log(line: string): void {
    console.log(`${new Date().toISOString().slice(11, 23)} ${line}`);
  }

  fail(kind: 'request' | 'pod' | 'workload' | 'daemon' | 'leak' | 'growth' | 'harness', detail: string): void {
    this.failures.set(kind, (this.failures.get(kind) ?? 0) + 1);
    this.log(`FAIL ${kind}: ${detail}`);
  }

  verdict(): string {
    const counts = [...this.failures].map(([kind, count]) => `${kind} ${count}`);
    return counts.length === 0 ? 'VERDICT passed' : `VERDICT failed: ${counts.join(', ')}`;
  }
}
