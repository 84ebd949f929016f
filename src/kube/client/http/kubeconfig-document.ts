import { resolve } from 'node:path';
import * as v from 'valibot';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { decodeText, readTextFile } from '../../../lib/fs/text-file.ts';
import { parseProxyUrl } from '../../../lib/net/proxy/variables.ts';
import { type Schema, unlessEmpty, validate } from '../../../lib/validate.ts';
import { isJsonObject, type JsonObject } from '../../schema/json/json.ts';
import { quote } from '../../schema/messages/quote.ts';
import { parseYamlFile } from '../../schema/yaml/file.ts';
import { YamlError } from '../../schema/yaml/parse.ts';
import { REREAD_MS } from './pem-files.ts';

/** A parsed kubeconfig, for API clients and webhooks alike. Methods throw a ConfigurationError that quotes no secret. */
export class KubeconfigDocument {
  readonly root: JsonObject;
  readonly source: string;
  readonly #directory: string;

  /** `source` starts each error message. Relative paths resolve against `directory`. */
  constructor(text: string, source: string, directory: string) {
    this.source = source;
    this.#directory = directory;
    try {
      const { value } = parseYamlFile(text);
      if (!isJsonObject(value)) throw this.error('not a kubeconfig: expected a mapping');
      this.root = value;
    } catch (error) {
      throw error instanceof YamlError ? this.error(error.message) : error;
    }
  }

  error(cause: string): ConfigurationError {
    return new ConfigurationError(`${this.source}: ${cause}`);
  }

  /** Fields are checked when they are used, so that a fault in one context does not disable the others. */
  field<T>(from: JsonObject, key: string, schema: Schema<T>): T {
    try {
      return validate(schema, from[key], key);
    } catch (error) {
      throw this.error(messageOf(error));
    }
  }

  /** Undefined for an absent or empty field. */
  string(from: JsonObject, key: string): string | undefined {
    return this.field(from, key, unlessEmpty(v.string('must be a string: put its value in quotes')));
  }

  proxyUrl(cluster: JsonObject): string | undefined {
    const text = this.string(cluster, 'proxy-url');
    return text && parseProxyUrl(`${this.source}: proxy-url`, text).href;
  }

  find(kind: 'context' | 'cluster' | 'user', name: string): JsonObject | undefined {
    const entries = this.root[`${kind}s`];
    for (const entry of Array.isArray(entries) ? entries : []) {
      const found = isJsonObject(entry) && entry.name === name && (entry[kind] ?? {});
      if (isJsonObject(found)) return found;
    }
    return undefined;
  }

  entry(kind: 'context' | 'cluster' | 'user', name = ''): JsonObject {
    const found = this.find(kind, name);
    if (!found) throw this.error(`there is no ${kind} ${quote(name)}`);
    return found;
  }

  /** The PEM text in `KEY-data`, or in the file that `KEY` names. */
  pem(from: JsonObject, key: string): string | undefined {
    const data = this.string(from, `${key}-data`);
    if (data === undefined) {
      const file = this.string(from, key);
      return file && this.#read(key, file);
    }
    try {
      return decodeText(Buffer.from(data, 'base64'));
    } catch (error) {
      throw this.error(`${key}-data is not PEM in base64: ${messageOf(error)}`);
    }
  }

  /** A command with a slash is relative to the kubeconfig; others are looked up on PATH. */
  command(name: string): string {
    return name.includes('/') ? resolve(this.#directory, name) : name;
  }

  /** The current content of a user's `tokenFile`, if it has one. */
  tokenFile(user: JsonObject): (() => string) | undefined {
    const file = this.string(user, 'tokenFile');
    return file === undefined ? undefined : rereadToken(() => this.#read('tokenFile', file));
  }

  #read(key: string, file: string): string {
    // A failed read would print the "path": PEM, PEM in base64, or a JWT.
    if (/-----BEGIN|^LS0tLS1|^eyJ/.test(file))
      throw this.error(`${key} must be a path: put inline content in ${key === 'tokenFile' ? 'token' : `${key}-data`}`);
    return readTextFile(resolve(this.#directory, file), `${this.source}: ${key}`);
  }
}

/** Caches a token file's content briefly. */
export function rereadToken(read: () => string): () => string {
  let token = '';
  let readAt = Number.NEGATIVE_INFINITY;
  return () => {
    if (performance.now() - readAt > REREAD_MS) {
      token = read().trim();
      readAt = performance.now();
    }
    return token;
  };
}
