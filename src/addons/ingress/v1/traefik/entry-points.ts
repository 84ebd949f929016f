import type { ServedClass } from '../classes/served-class.ts';
import { Refusal } from './spec.ts';

/** The names of the HTTP and the HTTPS port in Traefik's Helm chart. */
export const ENTRY_POINTS: readonly string[] = ['web', 'websecure'];

/** On the IngressClass: "NAME=web, NAME=websecure". */
const ALIASES = 'skiff.dev/entrypoints';
const COMMON_ALIASES = [
  ['http', 'web'],
  ['https', 'websecure'],
  ['web-secure', 'websecure'],
] as const;

export const listOf = (text: string) =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean);

function aliasesOf({ annotations }: ServedClass): Map<string, string> {
  const given = listOf(annotations?.[ALIASES] ?? '').map((pair) => {
    const [, name, target] = /^([^\s=]+)\s*=\s*(web|websecure)$/.exec(pair) ?? [];
    if (!name || !target)
      throw new Refusal(`the IngressClass's annotation ${ALIASES} must be a list of NAME=web and NAME=websecure`);
    return [name, target] as const;
  });
  return new Map([...COMMON_ALIASES, ...given]);
}

/** An entry point that the class does not name may be an internal port, so it is never served. */
export function readEntryPoints(text: string, served: ServedClass): readonly string[] {
  const aliases = aliasesOf(served);
  const names = listOf(text).map((name) => aliases.get(name) ?? name);
  if (names.length === 0) return ENTRY_POINTS;
  if (names.some((name) => ENTRY_POINTS.includes(name))) return names;
  throw new Refusal(
    `this entry point may be an internal port. If it is public, annotate the IngressClass with ${ALIASES}: "NAME=web" or "NAME=websecure"`,
  );
}
