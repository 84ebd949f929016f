import { ContainerConfigError } from '../env/types.ts';
import { expand } from '../util/expand.ts';

/** Expands `$(NAME)`. A variable that is undefined or empty is an error. */
export function expandSubPath(expression: string, env: ReadonlyMap<string, string>): string {
  const used = new Set<string>();
  class Recording extends Map<string, string> {
    override get(name: string): string | undefined {
      used.add(name);
      return env.get(name);
    }
  }
  const expanded = expand(expression, new Recording());
  const missing = [...used].filter((name) => !env.get(name)).sort();
  if (missing.length > 0) throw new ContainerConfigError(`missing value for ${missing.join(', ')}`);
  return expanded;
}
