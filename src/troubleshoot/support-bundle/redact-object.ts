import { createHmac } from 'node:crypto';
import { LAST_APPLIED } from '../../kube/api/machinery/annotations.ts';
import { isJsonObject, type JsonObject } from '../../kube/schema/json/json.ts';
import { DATA_MAPS, isKeptAnnotation, isKeptField, isKeptLabel, LABEL_MAPS, QUANTITY_MAPS } from './allow-list.ts';
import { REDACTED, redactCommands } from './redact.ts';

/** What the user has asked to keep. */
export interface Included {
  /** Commands and arguments, also of probes and hooks. */
  readonly includeArguments?: boolean;
  /** The values of all annotations and labels. */
  readonly includeAnnotations?: boolean;
}

export interface RedactOptions extends Included {
  /** Random for each archive, so that a label's digest cannot be guessed. */
  readonly salt: Uint8Array;
  /** Gets the values that may have leaked into events and logs. */
  onValue(value: string): void;
}

/** They repeat the object, environment and all. */
const COPIES = new Set(['managedFields', LAST_APPLIED, 'kapp.k14s.io/original']);

/** With these, the container did not end by itself, and the message is the runtime's or the kubelet's. */
const RUNTIME_REASONS = new Set<unknown>(['StartError', 'ContainerStatusUnknown']);

/** A copy of an API object with only the strings that allow-list.ts names. Numbers, booleans and keys stay. */
export function redactObject(object: unknown, options: RedactOptions): unknown {
  const { includeArguments, includeAnnotations, salt, onValue } = options;
  // Their annotations often hold a copy of their data.
  const holdsData = isJsonObject(object) && (object.kind === 'Secret' || object.kind === 'ConfigMap');

  /** Equal values get equal digests, so selectors can still be compared with labels. */
  const label = (key: string, value: unknown) =>
    includeAnnotations || isKeptLabel(key) || value === ''
      ? value
      : `[redacted ${createHmac('sha256', salt).update(String(value)).digest('hex').slice(0, 8)}]`;
  const annotation = (key: string, value: unknown) =>
    isKeptAnnotation(key) || (includeAnnotations && !holdsData) ? value : REDACTED;

  function commandLine(words: readonly unknown[], field: string, parent: string): unknown[] {
    if (includeArguments) return [...words];
    return words.map(String).map((word, i) => {
      const isProgram = field === 'command' && i === 0 && /^[\w./-]+$/.test(word);
      const [flag = ''] = /^--[a-z][a-z.-]*(=|$)|^-[a-zA-Z]$/.exec(word) ?? [];
      const kept = isProgram ? word : flag;
      const value = word.slice(kept.length);
      // Plain words and paths occur all over the logs.
      if (!/^([a-z]*|\/[\w./-]*|[\d.:]*)$/.test(value)) onValue(value);
      return parent === 'exec' ? REDACTED : kept + (value && REDACTED);
    });
  }

  function fields(value: JsonObject, field: string): unknown {
    const entries = Object.entries(value).filter(([key]) => !COPIES.has(key));
    return Object.fromEntries(entries.map(([key, inner]) => [key, member(value, key, inner, field)]));
  }

  function member(owner: JsonObject, key: string, value: unknown, field: string): unknown {
    if (DATA_MAPS.has(field)) return REDACTED;
    if (field === 'annotations') return annotation(key, value);
    if (key === 'values' && Array.isArray(value)) return value.map((one) => label(String(owner.key), one));
    if (typeof value !== 'string') return visit(value, key, field);
    if (LABEL_MAPS.has(field)) return label(key, value);
    // The container wrote it, or it is the end of the container's log.
    if (key === 'message' && field === 'terminated' && !RUNTIME_REASONS.has(owner.reason)) return REDACTED;
    if (key === 'value' && (field === 'env' || field === 'httpHeaders')) onValue(value);
    const isKept =
      QUANTITY_MAPS.has(field) || (key === 'value' && ['taints', 'tolerations', 'sysctls'].includes(field));
    return isKept ? value : visit(value, key, field);
  }

  function visit(value: unknown, field: string, parent: string): unknown {
    if (Array.isArray(value))
      return field === 'command' || field === 'args'
        ? commandLine(value, field, parent)
        : value.map((item) => visit(item, field, parent));
    if (isJsonObject(value)) return fields(value, field);
    if (typeof value !== 'string') return value;
    if (field === 'message') return includeArguments ? value : redactCommands(value.replaceAll('\n', ' '));
    if (field === 'path' && parent === 'httpGet') return value.replace(/\?.*/s, `?${REDACTED}`);
    return isKeptField(field) ? value : REDACTED;
  }

  return visit(object, '', '');
}
