import { LruMap } from '../../../lib/collections/lru-map.ts';
import { ownBytes } from '../../../lib/own-bytes.ts';
import { DeltaEncoder, MAX_BASE_BYTES, MAX_VALUE_BYTES } from './delta.ts';

const MIN_VALUE_BYTES = 200;
const MAX_RESOURCES = 64;
const MAX_SAMPLES = 6;
const MAX_SAMPLE_BYTES = MAX_BASE_BYTES / 2;
/** A resource gets a new base after this many stored bytes. The interval doubles, so that bases stay few. */
const FIRST_INTERVAL_BYTES = 2 ** 14;
const LAST_INTERVAL_BYTES = 2 ** 21;

/** Keys in Kubernetes' layout: /registry/RESOURCE/ or /registry/GROUP/RESOURCE/. */
const RESOURCE = /^\/registry\/(?:services\/|[^/.]*\.[^/]*\/)?[^/]+\//;
/** A base outlives the objects that it was sampled from. Skiff's own keys, which hold credentials, are outside /registry/. */
const NEVER_SAMPLED = '/registry/secrets/';
/** Only JSON is compressed: an encrypted value would keep a base with earlier plaintext in the file. */
const JSON_START = '{'.charCodeAt(0);

export interface Delta {
  /** The ID of the base: the position of the first record that used it. */
  readonly base: number;
  /** Valid until the next call of `compress`. */
  readonly bytes: Buffer;
  /** The base itself if this is its first use. It must be committed with the record. */
  readonly newBase: Buffer | undefined;
}

interface Base {
  readonly bytes: Buffer;
  /** Views of `bytes`, newest first. */
  readonly samples: readonly Buffer[];
  readonly encoder: DeltaEncoder;
  /** 0 until a record uses it. */
  id: number;
}

interface Resource {
  base: Base | undefined;
  interval: number;
  /** Bytes stored since the last sample. */
  stored: number;
}

/**
 * Encodes each object as a delta to its resource's current base, which consists of a few recent objects. Sampling by
 * stored bytes favours the objects that the base serves worst.
 */
export class Compressor {
  readonly #resources = new LruMap<string, Resource>(MAX_RESOURCES);

  /** Undefined for a value that is stored as it is. */
  compress(key: string, value: Buffer, position: number): Delta | undefined {
    if (value.length < MIN_VALUE_BYTES || value.length > MAX_VALUE_BYTES || value[0] !== JSON_START) return undefined;
    const resource = this.#resourceOf(key);
    if (!resource) return undefined;
    const { base } = resource;
    const bytes = base?.encoder.encode(value);
    resource.stored += (bytes ?? value).length;
    if (resource.stored >= resource.interval) {
      resource.base = withSample(base, value);
      resource.interval = Math.min(2 * resource.interval, LAST_INTERVAL_BYTES);
      resource.stored = 0;
    }
    if (!base || !bytes) return undefined;
    const newBase = base.id === 0 ? base.bytes : undefined;
    base.id ||= position;
    return { base: base.id, bytes, newBase };
  }

  /** Call when a base is removed from the file. Its samples are dropped with it. */
  forget(id: number): void {
    for (const [prefix, { base }] of this.#resources.entries()) if (base?.id === id) this.#resources.delete(prefix);
  }

  /** Call after a failed commit, whose new bases are not in the file. */
  reset(): void {
    this.#resources.clear();
  }

  #resourceOf(key: string): Resource | undefined {
    const prefix = key.startsWith(NEVER_SAMPLED) ? undefined : RESOURCE.exec(key)?.[0];
    if (prefix === undefined) return undefined;
    let resource = this.#resources.get(prefix);
    if (!resource) {
      resource = { base: undefined, interval: FIRST_INTERVAL_BYTES, stored: 0 };
      this.#resources.set(prefix, resource);
    }
    return resource;
  }
}

function withSample(old: Base | undefined, value: Buffer): Base {
  const candidates = [value.subarray(0, MAX_SAMPLE_BYTES), ...(old?.samples ?? [])].slice(0, MAX_SAMPLES);
  const ends: number[] = [];
  for (const { length } of candidates) {
    const end = (ends.at(-1) ?? 0) + length;
    if (end > MAX_BASE_BYTES) break;
    ends.push(end);
  }
  const bytes = ownBytes(...candidates.slice(0, ends.length));
  const samples = ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end));
  return { bytes, samples, encoder: new DeltaEncoder(bytes), id: 0 };
}
