import type { LinearRegExp } from '../../../kube/cel/values/regexp.ts';
import { normalName } from './names.ts';

export interface Rewrite {
  /** The new name, or undefined if the rule does not match. */
  readonly apply: (name: string) => string | undefined;
  /** Later rules see the new name. */
  readonly continues?: boolean;
}

export const exactRewrite = (from: string, to: string): Rewrite => ({
  apply: (name) => (name === from ? to : undefined),
});

/** `subject` makes the text to match of a name. In `to`, "{1}" stands for the first group. */
export function regexRewrite(pattern: LinearRegExp, to: string, subject = (name: string) => name): Rewrite {
  const reference = /\{(\d+)\}/g;
  const missing = [...to.matchAll(reference)].find(([, n]) => Number(n) > pattern.groupCount);
  if (missing) throw new Error(`the regular expression has no group for ${missing[0]}`);
  return {
    apply(name) {
      const groups = pattern.groups(subject(name));
      return groups && normalName(to.replace(reference, (_, n) => groups[Number(n)] ?? ''));
    },
  };
}

/** The result may be no valid name. */
export function rewrite(rules: readonly Rewrite[], asked: string): string {
  let name = asked;
  for (const { apply, continues } of rules) {
    const next = apply(name);
    if (next === undefined) continue;
    name = next;
    // Rules that feed each other could make it grow without bound.
    if (!continues || name.length > 253) break;
  }
  return name;
}

/** Refuses a rule that is so wide that it takes over the names of all Services. */
export function requireClusterNamesKept(rule: Rewrite, clusterDomain: string): void {
  const name = `kubernetes.default.svc.${clusterDomain}`;
  if ((rule.apply(name) ?? name) !== name) throw new Error(`the rule would also rewrite ${name}; make it narrower`);
}
