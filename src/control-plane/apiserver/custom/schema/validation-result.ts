import { type FieldError, fieldErrors, MAX_ERRORS, type Path } from '../../../../kube/schema/errors/field-error.ts';
import { sorted } from '../../../../kube/schema/json/sorted-keys.ts';
import { MAX_SHOWN_VALUE, truncate } from '../../../../kube/schema/messages/message-limits.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { Effort } from '../../../../lib/async/steps.ts';
import { baselineMinor, type Minor } from '../../../../lib/kubernetes-version.ts';

/** A schema violation. */
export interface Problem {
  /** Used for deduplication. */
  readonly text: string;
  /** The field error, relative to the validated object's own path. */
  readonly at: (base: Path, minor?: Minor) => FieldError;
}

/** The problems found in a value. */
export class ValidationResult {
  readonly problems: Problem[] = [];
  /** Shared by the results of one object. */
  readonly effort: Effort;
  #seen: Set<string> | undefined;

  constructor(effort = new Effort()) {
    this.effort = effort;
  }

  get full(): boolean {
    return this.problems.length > MAX_ERRORS;
  }

  add(problem: Problem): void {
    if (this.full) return;
    this.#seen ??= new Set();
    // The path in a text may hold a client's long keys.
    if (this.#seen.size < this.#seen.add(truncate(problem.text, MAX_SHOWN_VALUE)).size) this.problems.push(problem);
  }

  merge(other: ValidationResult): void {
    for (const problem of other.problems) this.add(problem);
  }
}

export const resolvePath = (base: Path, path: string): Path => {
  const name = path.startsWith('.') ? path.slice(1) : path;
  return name === '' ? base : base.child(name);
};

/** A list or object below its minimum size, which has its own error type from 1.38. */
export function tooFew(path: string, size: number, min: number, unit: 'items' | 'properties'): Problem {
  const { text, at } = invalid(path, size, `${path} in body should have at least ${min} ${unit}`);
  return {
    text,
    at: (base, minor = baselineMinor) =>
      minor >= 38 ? fieldErrors.tooFew(resolvePath(base, path), size, min) : at(base),
  };
}

/** The same for a string. */
export function tooShort(path: string, value: string, min: number): Problem {
  const { text, at } = invalid(path, value, `${path} in body should be at least ${min} chars long`);
  return {
    text,
    at: (base, minor = baselineMinor) => (minor >= 38 ? fieldErrors.tooShort(resolvePath(base, path), min) : at(base)),
  };
}

/** A problem that shows the offending value. */
export const invalid = (path: string, value: unknown, text: string): Problem => ({
  text,
  at: (base) => fieldErrors.invalid(resolvePath(base, path), sorted(value), text),
});

/** A problem that Kubernetes reports without a path. */
export const rootProblem = (text: string): Problem => ({ text, at: (base) => fieldErrors.invalid(base, '', text) });

export const typeProblem = (path: string, wanted: string, got: string): Problem => {
  const text = `${path} in body must be of type ${wanted}: ${quote(got)}`;
  return { text, at: (base) => fieldErrors.typeInvalid(resolvePath(base, path), got, text) };
};
