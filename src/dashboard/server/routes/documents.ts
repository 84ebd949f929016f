import { structuredPatch } from 'diff';
import type { KubeObject } from '../../../api/resource.ts';
import { yamlText } from '../../../apiserver/http/encoding/yaml-text.ts';
import { parseYaml } from '../../../schema/yaml/parse.ts';
import { messageOf } from '../../../utils/message-of.ts';
import { fieldOf, textAt } from '../../model/fields.ts';
import type { DiffHunk } from '../../model/protocol.ts';
import { hideSecretValues } from '../../model/secrets.ts';
import { HttpError } from '../http/messages.ts';

const MAX_DOCUMENTS = 500;

/** `metadata.name` may be absent in favour of `generateName`. */
export const isManifest = (value: unknown): value is KubeObject =>
  !!textAt(value, 'apiVersion') &&
  !!textAt(value, 'kind') &&
  !!(textAt(value, 'metadata', 'name') ?? textAt(value, 'metadata', 'generateName'));

/** The objects in YAML or JSON text, read as Kubernetes reads it. Items of a List count as documents. */
export function parseManifests(text: string): KubeObject[] {
  // The parser reads one document, so the text is cut at every marker.
  const documents = text
    .replace(/^\ufeff/, '')
    .replace(/\r\n?/g, '\n')
    .replace(/^(%.*|\.\.\.[ \t]*)$/gm, (line) => (line.startsWith('%') ? '' : '---'))
    .split(/^(?=---(?:[ \t]|$))/m);
  if (documents.length > MAX_DOCUMENTS) throw new HttpError(400, `Apply at most ${MAX_DOCUMENTS} documents at once.`);
  let line = 0;
  const objects = documents.flatMap((document) => {
    const start = line;
    line += document.split('\n').length - 1;
    // The padding makes the parser's line numbers those of the editor.
    const value = parseDocument('\n'.repeat(start) + document);
    const items = textAt(value, 'kind')?.endsWith('List') ? fieldOf(value, 'items') : undefined;
    const found: unknown[] = Array.isArray(items) ? items : value === null ? [] : [value];
    if (found.every(isManifest)) return found;
    throw new HttpError(400, `The document at line ${start + 1} needs apiVersion, kind and metadata.name, as strings.`);
  });
  if (objects.length === 0) throw new HttpError(400, 'There is no object in the editor.');
  return objects;
}

function parseDocument(text: string): unknown {
  try {
    const { value, repeated } = parseYaml(text);
    if (repeated.length > 0) throw new Error(repeated.join('; '));
    return value;
  } catch (error) {
    throw new HttpError(400, `Invalid YAML: ${messageOf(error)}`);
  }
}

/** The object without the metadata that changes with every write. */
export function withoutBookkeeping(object: KubeObject): object {
  const { managedFields: _, resourceVersion: __, generation: ___, ...metadata } = object.metadata;
  return { ...object, metadata };
}

export function diffOf(before: KubeObject | undefined, after: KubeObject): DiffHunk[] {
  const from = before ? yamlText(withoutBookkeeping(hideSecretValues(before))) : '';
  const to = yamlText(withoutBookkeeping(hideSecretValues(after, before)));
  const patch = structuredPatch('', '', from, to, '', '', { context: 3, timeout: 3000 });
  if (!patch) return [{ line: 1, lines: [' (The difference is too large to show.)'] }];
  return patch.hunks.map(({ newStart, lines }) => ({ line: newStart, lines }));
}
