/** Generates the requests about one object: dry-run creates, a create, writes and reads of every form, and a delete. */

import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { getOrCreate } from '../../src/lib/collections/get-or-create.ts';
import type { Chance } from '../fuzz/chance.ts';
import { Editor, withoutEmpty } from './edits.ts';
import { causesOf } from './facts.ts';
import { childKeys, valueAt, withValue } from './json-paths.ts';
import type { Kind, Type } from './kinds.ts';
import { applyOptions, deleteOptions, deleteQuery, listOptions, writeOptions } from './options.ts';
import { jsonPatch, mergePatch, strategicPatch } from './patches.ts';
import { CURRENT_VERSION, type Request, type Response } from './session.ts';
import { oddValues } from './vocabulary.ts';

/** Yields requests, and is resumed with the peer's response to each. */
export type Requests<T = void> = Generator<Request, T, Response>;

const CREATES = 12;
const OPERATIONS = 16;
/** Larger objects are not built upon, because they slow every request down. */
const MAX_CORPUS_BYTES = 1600;
const NOT_STATUS = /^(?!status|metadata)/;
const focusOf: Readonly<Record<string, RegExp>> = {
  status: /^status/,
  approval: /^status.conditions/,
  finalize: /^spec/,
  ephemeralcontainers: /^spec.ephemeralContainers/,
  resize: /^spec.*(resources|resizePolicy)/,
};

const withQuery = (path: string, query: Record<string, string>, dryRun = false): string =>
  `${path}?${new URLSearchParams({ ...query, ...(dryRun && { dryRun: 'All' }) })}`.replace(/\?$/, '');

/** A create ignores these, but most later requests would fail on them. */
const withoutSystemFields = (object: unknown): unknown =>
  ['uid', 'resourceVersion', 'deletionTimestamp', 'deletionGracePeriodSeconds'].reduce(
    (rest, name) => withValue(rest, ['metadata', name], undefined),
    object,
  );

/** What the scenarios of a kind learn from the peer's responses. */
export class Experience {
  /** Accepted objects. Later scenarios build on them, so objects grow richer during a run. */
  readonly corpus: unknown[] = [];
  /** For `Editor`, by the path that is written. */
  readonly rejections = new Map<string, Map<string, number>>();
}

export class Scenario {
  readonly #chance: Chance;
  readonly #kind: Kind;
  readonly #corpus: unknown[];
  readonly #rejections: Experience['rejections'];
  /** The last configuration of each field manager and path. */
  readonly #applied = new Map<string, unknown>();
  #created: unknown;
  #current: unknown;

  constructor(chance: Chance, kind: Kind, { corpus, rejections }: Experience) {
    this.#rejections = rejections;
    this.#chance = chance;
    this.#kind = kind;
    this.#corpus = corpus;
  }

  *requests(): Requests {
    const { template, verbs, storesTemplateOnly, condition, path } = this.#kind;
    if (!verbs.includes('create')) return yield* this.#list();
    const grown = yield* this.#dryRunCreates();
    if (!verbs.includes('get')) return;
    this.#created = storesTemplateOnly ? template : grown;
    const created = yield this.#create(this.#created, false);
    if (created.code >= 300) return;
    this.#remember(condition ? yield { method: 'GET', path, untilCondition: condition } : created);
    for (let n = OPERATIONS * (condition ? 4 : 1); n > 0 && this.#current; n--) {
      yield* this.#operation();
      // The last writes go to a terminating object, if something holds it.
      if (n === 4 && !storesTemplateOnly) yield* this.#delete(false);
    }
  }

  #remember({ code, body }: Response): void {
    this.#current = code < 300 ? withValue(body, ['metadata', 'resourceVersion'], CURRENT_VERSION) : undefined;
  }

  *#reread(): Requests {
    this.#remember(yield { method: 'GET', path: this.#kind.path });
  }

  /** Sends an edit of `base`, and then repairs of it. Returns the object that was accepted, if any, and the response. */
  *#attempt(type: Type, base: unknown, focus: RegExp, toRequest: (object: unknown) => Request, updated = '') {
    const rejections = getOrCreate(this.#rejections, updated, () => new Map<string, number>());
    const editor = new Editor(this.#chance, type.schema, rejections, updated === this.#kind.path ? 2 : undefined);
    let object = base;
    for (let n = this.#chance.pick([1, 1, 1, 1, 1, 2]); n > 0; n--) object = editor.edit(object, focus);
    for (let repairs = 0, failed = ''; ; repairs++) {
      const response: Response = yield toRequest(object);
      const causes = causesOf(response).filter(
        ({ message }) => !/immutable|(not|t) (be )?(change|update)|updates to/.test(message),
      );
      const fields = causes.map(({ field }) => field).join();
      if (response.code !== 422 || fields === '' || fields === failed || repairs === 2) {
        editor.learn(response.code < 300);
        return response.code < 300 ? { object, response } : undefined;
      }
      failed = fields;
      object = editor.repair(object, causes);
    }
  }

  *#dryRunCreates(): Requests<unknown> {
    const chance = this.#chance;
    const { template, verbs } = this.#kind;
    let object = this.#corpus.length === 0 || chance.oneIn(6) ? template : chance.pick(this.#corpus);
    // Without its source, a volume can get another.
    if (template.kind === 'PersistentVolume') yield* this.#otherVolumeSources();
    for (let n = 0; n < CREATES; n++) {
      const accepted = yield* this.#attempt(this.#kind, object, NOT_STATUS, (body) => this.#create(body, true));
      if (accepted?.response.warnings.every((text) => !text.includes('unknown field')))
        object = withoutSystemFields(accepted.object);
    }
    object = withoutEmpty(this.#kind.schema, object);
    const field = chance.pick(['name', 'name', 'namespace']);
    const renamed = withValue(object, ['metadata', field], chance.pick(oddValues.string ?? []));
    const generated = withValue(object, ['metadata'], { generateName: 'generated-' });
    const named = chance.oneIn(4) ? generated : withValue(renamed, ['metadata', 'generateName'], undefined);
    if (verbs.includes('get') && chance.oneIn(2)) yield this.#create(named, true);
    if (JSON.stringify(object).length < MAX_CORPUS_BYTES) this.#corpus.push(object);
    return object;
  }

  *#otherVolumeSources(): Requests {
    const bare = withValue(this.#kind.template, ['spec', 'hostPath'], undefined);
    const accepted = yield* this.#attempt(this.#kind, bare, /^spec\.\w+$/, (body) => this.#create(body, true));
    if (accepted) this.#corpus.push(withoutSystemFields(accepted.object));
  }

  #create(body: unknown, dryRun: boolean): Request {
    const { collection, path, verbs } = this.#kind;
    if (verbs.includes('patch') && this.#chance.oneIn(4)) return this.#apply(path, 'a', body, dryRun);
    const isPut = dryRun && verbs.includes('update') && this.#chance.oneIn(40);
    const query = writeOptions(this.#chance);
    return { method: isPut ? 'PUT' : 'POST', path: withQuery(isPut ? path : collection, query, dryRun), body };
  }

  #apply(path: string, manager: string, body: unknown, dryRun: boolean): Request {
    const contentType = 'application/apply-patch+yaml';
    // Kubernetes' YAML parser stops at a key of over 1,024 characters, and would not show what the rest does.
    const parsable: unknown = JSON.parse(JSON.stringify(body).replace(/a{1001,}":/g, `${'a'.repeat(1000)}":`));
    const target = withQuery(path, applyOptions(this.#chance, manager), dryRun);
    return { method: 'PATCH', path: target, contentType, body: parsable };
  }

  *#operation(): Requests {
    const chance = this.#chance;
    const { subresources, storesTemplateOnly, path } = this.#kind;
    if (chance.oneIn(12)) return yield* this.#list();
    if (chance.oneIn(15)) return yield* this.#delete(true);
    const dryRun = storesTemplateOnly || chance.oneIn(2);
    if (subresources.length === 0 || chance.oneIn(2)) return yield* this.#update(this.#kind, path, NOT_STATUS, dryRun);
    const { name, isCreated, type } = chance.pick(subresources);
    if (!type) return yield* this.#update(this.#kind, `${path}/${name}`, focusOf[name] ?? NOT_STATUS, dryRun);
    if (isCreated) {
      const post = (body: unknown, isDry = true) => ({
        method: 'POST',
        path: withQuery(`${path}/${name}`, {}, isDry),
        body,
      });
      // A dry run comes first, because kube-apiserver marks a pod as disrupted even if its eviction is invalid.
      const accepted = yield* this.#attempt(type, type.template, NOT_STATUS, post, name);
      if (accepted && !dryRun) yield post(accepted.object, false);
    } else {
      this.#remember(yield { method: 'GET', path: `${path}/${name}` });
      if (this.#current) yield* this.#update(type, `${path}/${name}`, /^spec/, dryRun);
    }
    yield* this.#reread();
  }

  *#update(type: Type, path: string, focus: RegExp, dryRun: boolean): Requests {
    const chance = this.#chance;
    const stored = this.#current;
    const current = withValue(stored, ['metadata', 'managedFields'], undefined);
    const target = () => withQuery(path, writeOptions(chance), dryRun);
    const patch = (format: string, body: unknown) => ({
      method: 'PATCH',
      path: target(),
      contentType: `application/${format}+json`,
      body,
    });
    const manager = chance.pick(['a', 'b']);
    const { apiVersion, kind, metadata } = type.template;
    const partial = (object: unknown) => {
      const changes = strategicPatch(type.schema, current, object);
      const name = valueAt(metadata, ['name']);
      return withValue({ apiVersion, kind, ...(isJsonObject(changes) && changes) }, ['metadata', 'name'], name);
    };
    const whole = type === this.#kind ? this.#created : type.template;
    const put = (body: unknown) => ({ method: 'PUT', path: target(), body });
    const forms: readonly (readonly [base: unknown, toRequest: (object: unknown) => Request])[] = [
      [current, put],
      [
        chance.pick([
          stored,
          stored,
          whole,
          withValue(current, ['metadata', 'managedFields'], chance.pick([[], [{}]])),
        ]),
        put,
      ],
      [current, (object) => patch('merge-patch', mergePatch(current, object))],
      [current, (object) => patch('json-patch', jsonPatch(chance, current, object))],
      [current, (object) => patch('strategic-merge-patch', strategicPatch(type.schema, current, object, chance))],
      [current, (object) => this.#apply(path, manager, partial(object), dryRun)],
      [this.#applied.get(manager + path) ?? whole, (object) => this.#apply(path, manager, object, dryRun)],
    ];
    const form = chance.pick(forms);
    const accepted = yield* this.#attempt(
      type,
      form[0],
      focus,
      (object) => form[1](withoutEmpty(type.schema, object, current)),
      path,
    );
    if (!accepted || dryRun) return;
    if (form === forms.at(-1)) this.#applied.set(manager + path, withoutEmpty(type.schema, accepted.object));
    this.#remember(accepted.response);
    // The write may have removed the last finalizer.
    if (valueAt(stored, ['metadata', 'deletionTimestamp'])) yield* this.#reread();
  }

  *#delete(dryRun: boolean): Requests {
    const chance = this.#chance;
    const { path, collection, verbs, template } = this.#kind;
    const isCollection = verbs.includes('deletecollection') && chance.oneIn(5);
    const selector: Record<string, string> = isCollection
      ? { fieldSelector: `metadata.name=${valueAt(template, ['metadata', 'name'])}` }
      : {};
    const target = isCollection ? collection : path;
    // With a body, the server reads dryRun from there.
    const body = chance.oneIn(3) ? undefined : { ...deleteOptions(chance), ...(dryRun && { dryRun: ['All'] }) };
    yield {
      method: 'DELETE',
      path: withQuery(target, { ...selector, ...(!body && deleteQuery(chance)) }, dryRun),
      body,
    };
    if (!dryRun) yield* this.#reread();
  }

  *#list(): Requests {
    const { schema, collection } = this.#kind;
    const fields = [...schema.fields.values()].flatMap((field) =>
      field.schema.node === 'object' && field.name !== 'metadata'
        ? childKeys(Object.fromEntries(field.schema.fields)).map((name) => `${field.name}.${name}`)
        : [field.name],
    );
    yield { method: 'GET', path: withQuery(collection, listOptions(this.#chance, fields)) };
  }
}
