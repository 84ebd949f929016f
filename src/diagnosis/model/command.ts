// Commands stay lists of words until they are printed, so that no rule has to quote.
import { groupOf, type ObjectRef } from '../../api/machinery/object-ref.ts';
import { shellQuote } from '../../utils/shell-quote.ts';
import type { Remedy } from './problem.ts';

/** A value that only the user knows. It is printed as a shell variable. */
export class Input {
  readonly name: string;
  readonly meaning: string;
  /** In a JSON document, it is a number. */
  readonly numeric: boolean;

  constructor(name: string, meaning: string, numeric = false) {
    this.name = name;
    this.meaning = meaning;
    this.numeric = numeric;
  }
}

type Part = string | Input;
export type Word = Part | readonly Part[];

/** A pipeline of kubectl calls. `stdin` is a JSON document for the first. */
export interface Command {
  readonly calls: readonly (readonly Word[])[];
  readonly stdin?: object;
}

export interface Fix {
  readonly text: string;
  readonly commands?: readonly Command[];
}

export const kubectl = (...words: readonly Word[]): Command => ({ calls: [words] });

export const inNamespace = (namespace = ''): string[] => (namespace ? [`--namespace=${namespace}`] : []);

const isBuiltIn = (group: string) => !group.includes('.') || /^(?!gateway\.)[a-z.]+\.k8s\.io$/.test(group);

/** The words that name an object. */
export function named({ group, kind, namespace, name }: ObjectRef): string[] {
  const type = isBuiltIn(group) ? kind.toLowerCase() : `${kind.toLowerCase()}.${group}`;
  // RBAC names may look like flags.
  return [...(name.startsWith('-') ? [`${type}/${name}`] : [type, name]), ...inNamespace(namespace)];
}

const patchFlags = (type: PatchType, body: object): Word[] => [
  ...(type === 'strategic' ? [] : [`--type=${type}`]),
  ['--patch=', ...jsonParts(body)],
];

type PatchType = 'strategic' | 'merge' | 'json';

export const patch = (ref: ObjectRef, body: object, type: PatchType = 'strategic'): Command =>
  kubectl('patch', ...named(ref), ...patchFlags(type, body));

/** A JSON patch of one field. */
export const setField = (ref: ObjectRef, path: string, value: unknown): Command =>
  patch(ref, [{ op: 'add', path, value }], 'json');

export const create = (
  manifest: { readonly apiVersion: string; readonly kind: string } & Record<string, unknown>,
): Command => ({
  calls: [['create', '--filename=-']],
  stdin: manifest,
});

const transform = (ref: ObjectRef, body: object, type: PatchType, last: readonly Word[]): Command => ({
  calls: [
    ['get', ...named(ref), '--output=json'],
    ['patch', '--local', '--filename=-', '--output=json', ...patchFlags(type, body)],
    [...last, '--filename=-'],
  ],
});

/** Deletes an object and creates it with a change, for immutable fields. */
export const recreate = (ref: ObjectRef, body: object): Command =>
  transform(ref, body, 'strategic', ['replace', '--force']);

/** Creates a copy of an object under another name or namespace. */
export function copy(ref: ObjectRef, to: { readonly name?: string; readonly namespace?: string }): Command {
  const metadata = { ...to, annotations: null, labels: null, ownerReferences: null, finalizers: null };
  return transform(ref, { metadata }, 'merge', ['create']);
}

export const edit = (ref: ObjectRef): Command => kubectl('edit', ...named(ref));

export const refTo = (apiVersion: string, kind: string, namespace: string | undefined, name: string): ObjectRef => ({
  group: groupOf(apiVersion),
  kind,
  namespace: namespace ?? '',
  name,
});

/** JSON in pieces, with everything but printable ASCII escaped, so that it survives a terminal. */
function jsonParts(value: unknown): Part[] {
  if (value instanceof Input) return value.numeric ? [value] : ['"', value, '"'];
  if (typeof value !== 'object' || value === null) {
    const unicode = (char: string) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
    return [JSON.stringify(value).replace(/[^ -~]/g, unicode)];
  }
  const isList = Array.isArray(value);
  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .flatMap(([key, member], i) => [
      i > 0 ? ',' : '',
      ...(isList ? [] : [...jsonParts(key), ':']),
      ...jsonParts(member),
    ]);
  return isList ? ['[', ...members, ']'] : ['{', ...members, '}'];
}

/** `flags` select the cluster, such as --context. */
export function renderFix({ text, commands = [] }: Fix, flags: readonly string[]): Remedy {
  const inputs: Record<string, string> = {};
  const literal = (run: string) => {
    const [, flag = '', rest = ''] = /^(--[a-z-]+=)?(.*)$/s.exec(run) ?? [];
    return flag + (rest && shellQuote(rest));
  };
  const word = (parts: Word): string => {
    let [done, run] = ['', ''];
    for (const part of [parts].flat()) {
      if (typeof part === 'string') run += part;
      else {
        inputs[part.name] = part.meaning;
        [done, run] = [`${done}${literal(run)}"\${${part.name}:?}"`, ''];
      }
    }
    return done + literal(run) || "''";
  };
  const lines = commands.map(({ calls, stdin }) =>
    [
      ...(stdin ? [`printf %s ${word(jsonParts(stdin))}`] : []),
      ...calls.map((words) => ['kubectl', ...words, ...flags].map(word).join(' ')),
    ].join(' | '),
  );
  return { text, commands: lines, inputs };
}
