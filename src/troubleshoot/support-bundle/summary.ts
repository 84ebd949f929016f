import type { CheckResult } from '../../lib/check-result.ts';
import { type Files, UNAVAILABLE } from './node.ts';

const MAX_LINES = 50;
const MAX_LINE = 500;

/** Lines for one heading. A cluster with thousands of failing pods still gives a summary that can be read. */
export class Section {
  readonly #title: string;
  readonly #lines = new Set<string>();
  #more = 0;

  constructor(title: string) {
    this.#title = title;
  }

  add(line: string): void {
    if (this.#lines.size < MAX_LINES) this.#lines.add(line);
    else this.#more++;
  }

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  /** `redact` runs before lines are shortened, because half a secret would no longer be recognised. */
  render(redact: (text: string) => string): string {
    if (this.#lines.size === 0) return '';
    const lines = [...this.#lines].map(
      (line) =>
        `- ${redact(line)
          .replace(/[\s\p{Cc}]+/gu, ' ')
          .slice(0, MAX_LINE)}\n`,
    );
    return `${this.#title}\n${lines.join('')}${this.#more > 0 ? `- and ${this.#more} more\n` : ''}\n`;
  }
}

/** The paragraph that opens a summary without findings. */
export function verdict(findings: readonly Section[], gaps: Section): string {
  if (findings.some(({ isEmpty }) => !isEmpty)) return '';
  return gaps.isEmpty ? 'No problems found.\n\n' : 'Nothing is wrong in what could be checked.\n\n';
}

/** Adds the checks of `skiff status` that failed or warn, each with its remedy. */
export function reviewChecks(checks: readonly CheckResult[], failed: Section, warnings: Section): void {
  for (const check of checks) {
    if (!check.healthy) failed.add(`${check.name}: ${check.message}. ${check.remedy}`);
    else if (check.warning) warnings.add(`${check.name}: ${check.message}. ${check.warning}`);
  }
}

/** Skiff's logs in either format, and containerd's. */
const errorLine = /^.*(?:"level":(?:50|60|"error"|"fatal")|\blevel=(?:error|fatal)\b|\b(?:ERROR|FATAL)\b).*$/gm;

/** containerd starts before the pod network is configured. If that never happens, the node is not ready and says why. */
const startupNoise = /failed to (load cni during init|reload cni configuration).*no network config found/;

/**
 * Adds the last errors of a node's logs, and the files that could not be collected. containerd logs errors in normal
 * operation, such as a probe of a container that is exiting, so they count only if the cluster is not `healthy`.
 */
export function reviewNode(node: string, files: Files, errors: Section, gaps: Section, healthy: boolean): void {
  for (const [name, text] of Object.entries(files)) {
    if (text.startsWith(UNAVAILABLE)) gaps.add(`${node}/${name}: ${text.slice(UNAVAILABLE.length)}`);
    else if (name.endsWith('.log') && !(healthy && name === 'containerd.log')) {
      const lines = text.match(errorLine)?.filter((line) => !startupNoise.test(line)) ?? [];
      for (const line of lines.slice(-3)) errors.add(`${node}/${name}: ${line}`);
    }
  }
}
