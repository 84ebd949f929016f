import type { Ingress } from '../../../api/networking/v1.gen.ts';
import { deepEqual } from '../../../schema/equal.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { type TranslatedIngress, translateIngress } from './translate-ingress.ts';

interface Entry {
  ingress: Ingress;
  readonly translated: TranslatedIngress;
  /** What the translation looked up, and what it got. */
  readonly lookups: readonly (readonly [kind: keyof References, namespace: string, name: string, result: unknown])[];
}

/** Translates an Ingress again only if it, or something that it refers to, has changed. */
export class TranslationCache {
  /** By UID. */
  #entries = new Map<string, Entry>();
  #settings: Settings | undefined;

  static isSame(a: Ingress, b: Ingress): boolean {
    return a === b || (deepEqual(a.spec, b.spec) && deepEqual(a.metadata.annotations, b.metadata.annotations));
  }

  translate(ingresses: readonly Ingress[], references: References, settings: Settings): TranslatedIngress[] {
    const previous = deepEqual(settings, this.#settings) ? this.#entries : undefined;
    this.#settings = settings;
    this.#entries = new Map();
    return ingresses.map((ingress) => {
      const known = previous?.get(ingress.metadata.uid);
      const isCurrent =
        known &&
        TranslationCache.isSame(known.ingress, ingress) &&
        known.lookups.every(([kind, namespace, name, result]) => references[kind](namespace, name) === result);
      const entry = isCurrent ? known : translateRecording(ingress, references, settings);
      entry.ingress = ingress;
      this.#entries.set(ingress.metadata.uid, entry);
      return entry.translated;
    });
  }
}

function translateRecording(ingress: Ingress, references: References, settings: Settings): Entry {
  const lookups: Entry['lookups'][number][] = [];
  const recording =
    <T>(kind: keyof References, lookup: (namespace: string, name: string) => T) =>
    (namespace: string, name: string): T => {
      const result = lookup(namespace, name);
      lookups.push([kind, namespace, name, result]);
      return result;
    };
  const recorder: References = {
    service: recording('service', references.service),
    secret: recording('secret', references.secret),
    configMap: recording('configMap', references.configMap),
  };
  // A copy, because an array that has grown keeps room for more.
  return { ingress, translated: translateIngress(ingress, recorder, settings), lookups: lookups.slice() };
}
