import { errorAt } from './error.ts';
import { type EventStream, readEvents } from './events.ts';
import { type ParsedYaml, ValueBuilder } from './values.ts';

export { YamlError } from './error.ts';
export type { ParsedYaml } from './values.ts';

/** The first document of a YAML text as the JSON value that Kubernetes makes of it; null if empty. Throws YamlError. */
export const parseYaml = (text: string): ParsedYaml => new ValueBuilder(eventsOf(text)).build();

/** The same value with each untagged scalar as it is written: "1.40" and "no" instead of 1.4 and false. */
export const parseYamlAsText = (text: string): unknown => new ValueBuilder(eventsOf(text), String).build().value;

function eventsOf(text: string): EventStream {
  const document = firstDocument(text.replace(/^\ufeff+/, '').replace(/\r\n?|\u0085/g, '\n'));
  const control = document.search(/[^\P{Cc}\t\n]|[\ufffe\uffff]/u);
  if (control >= 0) throw errorAt(document, control, 'control characters are not allowed');
  return readEvents(document);
}

/** Kubernetes does not parse later documents, so their errors do not count. */
function firstDocument(text: string): string {
  const start = text.search(/^(?!%)[ \t]*[^ \t\n#]/m);
  if (/^\.\.\.(?:\s|$)/.test(text.slice(start))) throw errorAt(text, start, 'did not find expected node content');
  const marker = /^(?:---|\.\.\.)(?=[ \t]|$)/gm;
  marker.lastIndex = start + 1;
  return text.slice(0, marker.exec(text)?.index);
}
