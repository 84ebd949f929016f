import {
  type AliasEvent,
  COLLECTION_STYLE,
  EVENT_ID,
  type MappingEvent,
  SCALAR_STYLE,
  type ScalarEvent,
} from 'js-yaml';
import { ownText } from '../../../lib/own-text.ts';
import { fromBigInt } from '../json/int64.ts';
import { isJsonObject, type JsonObject, setOwn } from '../json/json.ts';
import { MAX_REPORTED } from '../messages/message-limits.ts';
import { quote } from '../messages/quote.ts';
import { errorAt } from './error.ts';
import { type EventStream, MAX_YAML_DEPTH } from './events.ts';
import { keyName, resolvePlain, resolveTagged, type Scalar } from './resolve.ts';
import { scalarText } from './scalar-text.ts';

export interface ParsedYaml {
  readonly value: unknown;
  /** Duplicate keys in Kubernetes' wording: `line 3: key "a" already set in map`. The last value wins. */
  readonly repeated: readonly string[];
}

type Value = Scalar | unknown[] | JsonObject;

const STANDARD_TAGS = 'tag:yaml.org,2002:';
const MAX_ALIASED_CHARACTERS = 8 * 1024 * 1024;

/** Kubernetes' limit: aliases may supply 99% of up to 400,000 nodes, falling to 10% of 4 million. */
function maxAliasedNodes(total: number): number {
  const share = 0.99 - (0.89 * (total - 400_000)) / 3_600_000;
  return Math.max(1000, total * Math.min(0.99, Math.max(0.1, share)));
}

/** Builds a JSON value in one pass over a document's events. An alias becomes a copy of its anchor's value. */
export class ValueBuilder {
  readonly #stream: EventStream;
  readonly #resolvePlain: typeof resolvePlain;
  /** The value is undefined until the anchored node is complete. */
  readonly #anchors = new Map<string, { value?: Value }>();
  readonly #tagPrefixes = new Map([['!!', STANDARD_TAGS]]);
  readonly #duplicates: { offset: number; name: string }[] = [];
  readonly #aliased = { nodes: 0, characters: 0 };
  #nodes = 0;
  #next = 1;
  /** Where the latest node starts. */
  #offset = 0;

  constructor(stream: EventStream, resolve = resolvePlain) {
    this.#resolvePlain = resolve;
    this.#stream = stream;
  }

  /** Throws YamlSyntaxError. */
  build(): ParsedYaml {
    const [document] = this.#stream.events;
    if (document?.type !== EVENT_ID.DOCUMENT) return { value: null, repeated: [] };
    for (const directive of document.directives) {
      if (directive.kind === 'tag') this.#tagPrefixes.set(directive.handle, directive.prefix);
      else if (directive.version !== '1.1') this.#fail('only %YAML 1.1 is supported');
    }
    const value = this.#json(this.#node(1));
    let line = 1;
    const repeated = this.#duplicates
      .sort((a, b) => a.offset - b.offset)
      .slice(0, MAX_REPORTED)
      .map(({ offset, name }, i, all) => {
        line += this.#stream.source.slice(all[i - 1]?.offset, offset).split('\n').length - 1;
        return `line ${line}: key ${name} already set in map`;
      });
    return { value, repeated };
  }

  #node(depth: number): Value {
    this.#offset = this.#nextOffset();
    this.#count(depth);
    const event = this.#stream.events[this.#next++];
    if (!event || !('anchorStart' in event)) this.#fail('did not find expected node content');
    if (event.type === EVENT_ID.ALIAS) return this.#alias(event, depth);
    const anchor: { value?: Value } = {};
    if (event.anchorStart >= 0) {
      const name = this.#stream.source.slice(event.anchorStart, event.anchorEnd);
      if (/[^\w-]/.test(name)) this.#fail('invalid anchor: quote a value that starts with "&"', event.anchorStart);
      this.#anchors.set(name, anchor);
    }
    if (event.type === EVENT_ID.SCALAR) anchor.value = this.#scalar(event);
    else anchor.value = event.type === EVENT_ID.SEQUENCE ? this.#sequence(depth) : this.#mapping(event, depth);
    return anchor.value;
  }

  #scalar(event: ScalarEvent): Scalar {
    const text = ownText(scalarText(this.#stream.source, event));
    if (event.tagStart < 0) return event.style === SCALAR_STYLE.PLAIN ? this.#resolvePlain(text) : text;
    const type = this.#tagType(event);
    const value = resolveTagged(type, text);
    return value === undefined ? this.#fail(`the value is not a valid !!${type}`) : value;
  }

  /** "int" for any spelling of `!!int`; empty for custom tags. */
  #tagType({ tagStart, tagEnd }: ScalarEvent): string {
    const tag = this.#stream.source.slice(tagStart, tagEnd);
    const uri = tag.startsWith('!<')
      ? tag.slice(2, -1)
      : tag.replace(/^!(?:[\w-]*!)?/, (handle) => this.#tagPrefixes.get(handle) ?? handle);
    return uri.startsWith(STANDARD_TAGS) ? uri.slice(STANDARD_TAGS.length) : '';
  }

  #sequence(depth: number): unknown[] {
    const items: unknown[] = [];
    while (!this.#takeEnd()) items.push(this.#json(this.#node(depth + 1)));
    return items;
  }

  #mapping({ start, style }: MappingEvent, depth: number): JsonObject {
    const { source } = this.#stream;
    // js-yaml reads `a: &anchor b: c` as a nested mapping; it is a syntax error.
    if (style === COLLECTION_STYLE.BLOCK && /[&!]/.test(source.charAt(start))) {
      const before = source.slice(source.lastIndexOf('\n', start) + 1, start);
      if (/[^-?:\s]/.test(before)) this.#fail('unexpected ":": quote a value that contains ": "');
    }
    const object: JsonObject = {};
    while (!this.#takeEnd()) {
      const event = this.#stream.events[this.#next];
      const key = this.#node(depth + 1);
      const name = typeof key === 'object' ? undefined : keyName(key);
      if (name === undefined) this.#fail('a mapping key is not a string: quote it, or fill in the {{ placeholder }}');
      const offset = this.#nextOffset();
      const value = this.#json(this.#node(depth + 1));
      if (key === '<<' && event?.type === EVENT_ID.SCALAR && this.#isMergeKey(event))
        this.#merge(object, value, offset);
      else {
        if (Object.hasOwn(object, name)) this.#duplicates.push({ offset, name: key === name ? quote(name) : name });
        setOwn(object, name, value);
      }
    }
    return object;
  }

  #isMergeKey(event: ScalarEvent): boolean {
    if (event.tagStart < 0) return event.style === SCALAR_STYLE.PLAIN;
    return this.#stream.source.slice(event.tagStart, event.tagEnd) === '!' || this.#tagType(event) === 'merge';
  }

  /** As in Kubernetes, merged keys replace those before `<<`, and the first of several mappings wins. */
  #merge(object: JsonObject, merged: unknown, offset: number): void {
    for (const mapping of [merged].flat().reverse()) {
      if (!isJsonObject(mapping)) this.#fail('the value of "<<" must be a mapping or a list of mappings', offset);
      for (const [name, value] of Object.entries(mapping)) {
        if (Object.hasOwn(object, name)) this.#duplicates.push({ offset, name: quote(name) });
        setOwn(object, name, value);
      }
    }
  }

  #alias({ anchorStart, anchorEnd }: AliasEvent, depth: number): Value {
    const anchor = this.#anchors.get(this.#stream.source.slice(anchorStart, anchorEnd));
    if (!anchor) this.#fail('unknown anchor: quote a value that starts with "*"');
    if (anchor.value === undefined) this.#fail('an anchor contains itself');
    return this.#copy(anchor.value, depth);
  }

  #copy<T>(value: T, depth: number): T | unknown[] | JsonObject {
    this.#count(depth);
    if (typeof value === 'string') this.#aliased.characters += value.length;
    if (++this.#aliased.nodes > maxAliasedNodes(this.#nodes) || this.#aliased.characters > MAX_ALIASED_CHARACTERS) {
      this.#fail('document contains excessive aliasing');
    }
    if (Array.isArray(value)) return value.map((item) => this.#copy(item, depth + 1));
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [this.#copy(key, depth + 1), this.#copy(item, depth + 1)]),
    );
  }

  #json(value: Value): unknown {
    if (typeof value === 'number' && !Number.isFinite(value))
      this.#fail('JSON has no infinity or NaN: quote the value');
    return typeof value === 'bigint' ? fromBigInt(value) : value;
  }

  #count(depth: number): void {
    this.#nodes++;
    if (depth > MAX_YAML_DEPTH) this.#fail(`exceeded max depth of ${MAX_YAML_DEPTH}`);
  }

  #takeEnd(): boolean {
    const atEnd = this.#stream.events[this.#next]?.type === EVENT_ID.POP;
    if (atEnd) this.#next++;
    return atEnd;
  }

  /** An empty node has no position, and takes that of the node before it. */
  #nextOffset(): number {
    const event = this.#stream.events[this.#next];
    if (!event || !('anchorStart' in event)) return this.#offset;
    if (event.anchorStart >= 0 || event.type === EVENT_ID.ALIAS) return event.anchorStart;
    if (event.tagStart >= 0) return event.tagStart;
    if (event.type !== EVENT_ID.SCALAR) return event.start;
    // The character before the content is the quote, or the end of a block scalar's header line.
    return Math.max(this.#offset, event.valueStart - (event.style === SCALAR_STYLE.PLAIN ? 0 : 1));
  }

  #fail(reason: string, offset = this.#offset): never {
    throw errorAt(this.#stream.source, offset, reason);
  }
}
