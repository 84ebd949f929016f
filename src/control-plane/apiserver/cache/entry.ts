import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { commonFit } from '../../../kube/schema/json/fields-v1.ts';
import { deepFreeze } from '../../../kube/schema/json/freeze.ts';
import { jsonGrowth, jsonSize } from '../../../kube/schema/json/json-size.ts';
import { reuseEqual } from '../../../kube/schema/json/reuse-equal.ts';
import { Slab } from '../../../lib/collections/slab.ts';
import { ownBytes } from '../../../lib/own-bytes.ts';
import type { KeyValue, PutOperation } from '../../store/store.ts';
import type { Stored } from '../interfaces/core.ts';
import { canonicalMetadata } from '../metadata/object-meta.ts';
import { expand } from './delta/delta.ts';
import { metadataEnd, metadataStart, resourceVersionOffset } from './json-bytes.ts';
import { parseStored, parseWritten } from './parse-stored.ts';
import { changedSections, objectJson } from './stored-text.ts';
import type { Template } from './template.ts';
import type { Packed } from './templates.ts';

const VERSION = '"resourceVersion":"';
/** Holds serialized values until the store has them. */
const memory = new Slab();
/** Holds the JSON of packed entries while it is read. */
const expansions = new Slab();
const noLabels: Readonly<Record<string, string>> = Object.freeze({});

/** An object's stored text, split by `changedSections`. */
export type Sections = readonly (string | Uint8Array)[];

/**
 * An object at a revision, as held by the watch cache, lists and events. Its JSON is serialized on first use: at once
 * with a disk store, often never with a memory store. From then on the entry keeps the bytes outside V8's heap and
 * holds the parsed object only weakly, so that a million objects do not slow garbage collection. Labels and selectable
 * fields are cached on first use. A packed entry has a template and a delta in place of its bytes.
 */
export class Entry implements Stored {
  readonly key: string;
  /** It is an object's current version in the watch cache, so a reference to it costs no memory. */
  isCached = false;
  #revision = 0;
  #json: Buffer | undefined;
  #size = 0;
  #template: Template | undefined;
  #delta = '';
  /** Concurrent and repeated lists share a packed entry's JSON, until a full garbage collection finds it unused. */
  #expanded: WeakRef<Buffer> | undefined;
  #protobuf: Buffer | WeakRef<Buffer> | undefined;
  #protobufSize = 0;
  #isProtobufReleased = false;
  /** Offset of the resourceVersion's digits in the JSON. */
  #at = 0;
  #metadataEnd = 0;
  /** End offsets of the sections (see `changedSections`). Unknown for entries read from the store. */
  #ends: readonly number[] | undefined;
  /** For the last state of a deleted object: the entry with the same bytes apart from the resourceVersion. */
  #origin: Entry | undefined;
  /** The object and its serializer, held until the JSON exists. */
  #held: KubeObject | undefined;
  #sections: (() => Sections) | undefined;
  #estimatedBytes: number | undefined;
  /** The value passed to the store, until the write commits. */
  #value: Buffer | undefined;
  #object: WeakRef<KubeObject> | undefined;
  /** The `commonFit` of the managedFields at write time, used when the object is parsed again. */
  #fits: object | undefined;
  #managers = 0;
  #labels: Readonly<Record<string, string>> | undefined;
  #fields: Readonly<Record<string, string>> | undefined;
  #departed: Entry | undefined;

  private constructor(key: string) {
    this.key = key;
  }

  /** Wraps a stored value. Returns the writer's own entry if this process wrote it. */
  static fromStore(kv: KeyValue): Entry {
    if (kv.decoded instanceof Entry) {
      kv.decoded.commit(kv.modRevision);
      return kv.decoded;
    }
    const entry = new Entry(kv.key);
    entry.#revision = kv.modRevision;
    entry.#splice(kv.value);
    return entry;
  }

  /** An entry for an `EntryPut`. Takes ownership of `object`. Unchanged sections are copied from `before`. */
  static forWrite(key: string, object: Mutable<KubeObject>, before?: Entry): Entry {
    // An unserialized entry has no bytes to copy, and referencing it would keep all earlier versions alive.
    if (!before?.size) {
      return Entry.ofSections(key, object, textOf(object), before && before.bytes + jsonGrowth(before.object, object));
    }
    return Entry.ofSections(key, object, () =>
      changedSections(object, before.#ends && before.#parsed).map((text, i) => text ?? before.#section(i)),
    );
  }

  /** Like `forWrite`, with a custom serializer. */
  static ofSections(
    key: string,
    object: Mutable<KubeObject>,
    sections: () => Sections,
    estimatedBytes?: number,
  ): Entry {
    const entry = new Entry(key);
    entry.#held = object;
    entry.#sections = sections;
    entry.#estimatedBytes = estimatedBytes;
    return entry;
  }

  /** The bytes of a section. Sections after the resourceVersion are shifted by its length. */
  #section(i: number): Uint8Array {
    const { json } = this;
    const start = this.#ends?.[i - 1] ?? 0;
    const shift = start > this.#at - VERSION.length ? versionText(this.#revision).length : 0;
    return new Uint8Array(json.buffer, json.byteOffset + start + shift, (this.#ends?.[i] ?? 0) - start);
  }

  /**
   * An object that is returned but not stored: dry runs, reviews and converted versions. Its resourceVersion is left as
   * it is.
   */
  static unstored(key: string, revision: number, object: KubeObject): Stored {
    deepFreeze(object);
    let json: Buffer | undefined;
    return {
      key,
      revision,
      object,
      get json() {
        json ??= ownBytes(Buffer.from(objectJson(object)));
        return json;
      },
    };
  }

  /**
   * Sets the revision of a committed write. Called by the watch cache or the writer, whichever is first. The object then
   * shares the values that it has in common with `previous` and `sibling`.
   */
  commit(revision: number, previous?: Entry, sibling?: KubeObject): void {
    const draft = this.#held;
    if (!draft || this.#revision > 0) return;
    this.#revision = revision;
    const metadata: { resourceVersion: string } = draft.metadata;
    // On update the field already exists, in the right position.
    if (metadata.resourceVersion && !Object.isFrozen(metadata)) metadata.resourceVersion = String(revision);
    else
      this.#held = { ...draft, metadata: canonicalMetadata({ ...draft.metadata, resourceVersion: String(revision) }) };
    if (previous) reuseEqual(this.#held, previous.#parsed);
    if (sibling) reuseEqual(this.#held, sibling);
    deepFreeze(this.#held);
    if (this.#value) this.#splice(this.#value);
  }

  /** Whether a store has asked for the bytes of this write. A store in memory does not. */
  get isSerialized(): boolean {
    return this.#value !== undefined || this.#size > 0;
  }

  #splice(value: Buffer): Buffer {
    const at = resourceVersionOffset(value);
    const version = versionText(this.#revision);
    const json = Buffer.allocUnsafeSlow(value.length + version.length);
    json.set(value, version.length);
    json.copyWithin(0, version.length, version.length + at);
    for (let i = 0; i < version.length; i++) json[at + i] = version.charCodeAt(i);
    this.#json = json;
    this.#size = json.length;
    this.#at = at + VERSION.length;
    // The third section ends before the brace that closes the metadata.
    if (this.#ends?.[2]) this.#metadataEnd = this.#ends[2] + version.length + 1;
    const managedFields = this.#held?.metadata.managedFields ?? [];
    this.#fits = commonFit(managedFields.map(({ fieldsV1 }) => fieldsV1));
    this.#managers = managedFields.length;
    this.#object = this.#held && new WeakRef(this.#held);
    this.#held = this.#sections = this.#value = undefined;
    return json;
  }

  /** Replaces the JSON with a delta that was made from it. */
  pack({ template, delta }: Packed): void {
    this.#template = template;
    this.#delta = delta;
    this.#json = undefined;
    this.releaseProtobuf();
  }

  /** The object's protobuf envelope, if it was kept. Watchers, responses and lists share it. */
  get protobuf(): Buffer | undefined {
    return this.#protobuf instanceof WeakRef ? this.#protobuf.deref() : this.#protobuf;
  }

  /** The length of the object's protobuf message, or 0 if it was never kept. */
  get protobufSize(): number {
    return this.#protobufSize;
  }

  /** Drops the protobuf, and holds a later one weakly: a list would otherwise take more memory than packing saves. */
  releaseProtobuf(): void {
    this.#isProtobufReleased = true;
    this.#protobuf = undefined;
  }

  keepProtobuf(envelope: Buffer, messageSize: number): void {
    this.#protobuf = this.#isProtobufReleased ? new WeakRef(envelope) : envelope;
    this.#protobufSize = messageSize;
  }

  /** Whether reading `json` allocates and fills a buffer. */
  get isPacked(): boolean {
    return this.#template !== undefined;
  }

  #expand(template: Template): Buffer {
    let json = this.#expanded?.deref();
    if (!json) {
      json = expansions.take(this.#size);
      expand(template, this.#delta, json);
      this.#expanded = new WeakRef(json);
    }
    return json;
  }

  #serialize(): Buffer {
    const { bytes, ends } = memory.write(this.#sections?.() ?? []);
    this.#ends = ends;
    return bytes;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Length of the JSON, or 0 if it is not serialized yet. */
  get size(): number {
    return this.#size;
  }

  /** Size for memory budgets: the length of the JSON, estimated until it is serialized. */
  get bytes(): number {
    if (this.#size > 0) return this.#size;
    if (this.#value) return this.#value.length;
    this.#estimatedBytes ??= this.#origin?.bytes ?? jsonSize(this.#held);
    return this.#estimatedBytes;
  }

  /** The stored value: the JSON without the resourceVersion. */
  get value(): Buffer {
    if (this.#revision > 0) return Buffer.concat(this.#withVersion(''));
    this.#value ??= this.#serialize();
    return this.#value;
  }

  get json(): Buffer {
    if (this.#json) return this.#json;
    if (this.#template) return this.#expand(this.#template);
    if (this.#revision === 0) throw new Error(`${this.key} is not committed`);
    if (!this.#origin) return this.#splice(this.#serialize());
    this.#json = ownBytes(...this.#origin.#withVersion(versionText(this.#revision)));
    this.#size = this.#json.length;
    this.#at = this.#origin.#at;
    return this.#json;
  }

  /** A view of the value of `metadata` in the JSON. */
  get metadataJson(): Buffer {
    const { json } = this;
    this.#metadataEnd ||= metadataEnd(json);
    return json.subarray(metadataStart(json), this.#metadataEnd);
  }

  #withVersion(text: string): Buffer[] {
    const { json } = this;
    const start = this.#at - VERSION.length;
    const rest = json.subarray(start + versionText(this.#revision).length);
    return [json.subarray(0, start), Buffer.from(text), rest];
  }

  get #parsed(): KubeObject | undefined {
    return this.#held ?? this.#object?.deref();
  }

  get object(): KubeObject {
    let object = this.#parsed;
    if (!object) {
      if (this.#fits) object = parseWritten(this.json, this.#managers, this.#fits);
      else object = this.#template?.parse(this.#delta) ?? parseStored(this.json);
      this.#object = new WeakRef(object);
    }
    return object;
  }

  get labels(): Readonly<Record<string, string>> {
    this.#labels ??= this.object.metadata.labels ?? noLabels;
    return this.#labels;
  }

  /** The kind's selectable fields, cached. `select` must be the same function on every call. */
  fields(select: (object: KubeObject) => Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    this.#fields ??= select(this.object);
    return this.#fields;
  }

  /** A copy with another resourceVersion, for DELETED events. */
  at(revision: number): Entry {
    // Cached, because both the delete response and the watchers need it.
    if (this.#departed?.revision !== revision) this.#departed = this.#movedTo(revision);
    return this.#departed;
  }

  #movedTo(revision: number): Entry {
    const entry = new Entry(this.key);
    entry.#origin = this;
    entry.#revision = revision;
    const object = this.#parsed;
    if (object) {
      const metadata = Object.freeze({ ...object.metadata, resourceVersion: String(revision) });
      const moved = Object.freeze({ ...object, metadata });
      if (this.#held) entry.#held = moved;
      else entry.#object = new WeakRef<KubeObject>(moved);
    }
    entry.#labels = this.#labels;
    entry.#fields = this.#fields;
    return entry;
  }
}

/** A put whose value is serialized only if the store reads it. */
export class EntryPut implements PutOperation {
  readonly type = 'put';
  readonly key: string;
  readonly decoded: Entry;
  readonly expect: number;
  readonly ttlSeconds: number | undefined;
  readonly maxBytes: number | undefined;

  constructor(entry: Entry, expect: number, ttlSeconds?: number, maxBytes?: number) {
    this.key = entry.key;
    this.decoded = entry;
    this.expect = expect;
    this.ttlSeconds = ttlSeconds;
    this.maxBytes = maxBytes;
  }

  get estimatedBytes(): number {
    return this.decoded.bytes;
  }

  get value(): Buffer {
    return this.decoded.value;
  }
}

const textOf = (object: KubeObject) => (): Sections => changedSections(object).map((text = '') => text);

const versionText = (revision: number): string => `${VERSION}${revision}",`;
