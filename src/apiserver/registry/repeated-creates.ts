import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { errors } from '../../api/errors.ts';
import { apiVersionOf, type KubeObject, type Mutable } from '../../api/resource.ts';
import { deepFreeze } from '../../schema/freeze.ts';
import { formatTime } from '../../schema/time.ts';
import { jsonSize } from '../../utils/json-size.ts';
import { Entry, EntryPut, type Sections } from '../cache/entry.ts';
import { changedSections, storedText } from '../cache/stored-text.ts';
import type { RequestContext, Stored, Target } from '../interfaces/core.ts';
import { Dependencies } from '../interfaces/dependencies.ts';
import { generateName, newUid } from '../metadata/names.ts';
import { NAME_ATTEMPTS, type Registry } from './registry.ts';
import type { RepeatedBody } from './repeated-bodies.ts';
import { groupResourceOf, keyOf, type Write } from './write.ts';

/** The result of the last create with each body; null if it cannot be reused. */
const lastCreates = new WeakMap<RepeatedBody, RepeatedCreate | null>();

/**
 * A create whose body came before, as that of a pod from a template does. Undefined where something has changed since,
 * and where an object may be changed on its way in a manner of its own.
 */
export function createAgain(registry: Registry, write: Write, body: RepeatedBody): Promise<Entry> | undefined {
  const created = lastCreates.get(body);
  if (!created || body.problems.length > 0 || write.dryRun || !created.holdsFor(write)) return undefined;
  if (!registry.admission.repeats('CREATE', write.target, write.context.user)) return undefined;
  return insertNext(registry, write, created);
}

async function insertNext(registry: Registry, write: Write, created: RepeatedCreate): Promise<Entry> {
  const { target, storage, context } = write;
  for (let attempt = 1; ; attempt++) {
    const { object, sections } = created.next(
      generateName(created.generateName, registry.random),
      registry.clock.now(),
    );
    if (attempt === 1) {
      for (const warning of created.warnings) context.warn(warning);
      const request = registry.admissionOf('CREATE', write, object, undefined, '');
      if (request) await registry.admission.validate(request, true);
    }
    const { name, namespace } = object.metadata;
    const key = keyOf(storage, namespace ?? '', name);
    const entry = Entry.ofSections(key, object, sections, created.bytes);
    const result = await registry.store.txn([new EntryPut(entry, 0)]);
    if (result.ok) {
      entry.commit(result.revision);
      return entry;
    }
    if (attempt === NAME_ATTEMPTS) throw errors.generateNameConflict(groupResourceOf(target.resource), name);
  }
}

/** A create whose body came before, by the whole road; notes on it what the next one needs to know. */
export async function createAnew(
  registry: Registry,
  write: Write,
  object: Mutable<KubeObject>,
  body: RepeatedBody,
): Promise<Entry | Stored> {
  const { context, storage } = write;
  const { generateName, name } = object.metadata;
  const isSuited = generateName && !name && !write.dryRun && !storage.strategy.ttlSeconds;
  if (lastCreates.get(body) === null || !isSuited) return registry.create(write, object);
  const warnings: string[] = [];
  const warn = (text: string): void => {
    warnings.push(text);
    context.warn(text);
  };
  const dependencies = new Dependencies(registry.objects);
  const stored = await registry.create({ ...write, context: { ...context, warn }, dependencies }, object);
  // What a webhook converts on its way into the store is asked of it each time.
  const isOwn = !storage.custom || stored.object.apiVersion === apiVersionOf(write.target.resource);
  const created = isOwn && dependencies.unchanged && RepeatedCreate.of(write, dependencies, stored.object, warnings);
  lastCreates.set(body, created || null);
  return stored;
}

/** Who creates, where, and under which name in managedFields. */
export interface CreateContext {
  readonly context: Pick<RequestContext, 'user'>;
  readonly target: Target;
  readonly tracking?: { readonly manager: string };
}

/** What stands in a text for what each object has of its own; no client can guess it. */
const marks = { name: randomUUID(), uid: randomUUID() };

/** What the objects of one second share. */
interface Template {
  /** With `marks`. */
  readonly object: KubeObject;
  /** Of its stored text: bytes where there is no mark. */
  readonly sections: Sections;
}

/**
 * What a create with a generated name came to. While nothing changes that admission, defaults and validation looked at,
 * the next one with the same body differs from it in name, uid and times alone: all else, and its text, is shared.
 */
class RepeatedCreate {
  readonly #createContext: CreateContext;
  readonly #dependencies: Dependencies;
  #template: Template;
  readonly warnings: readonly string[];
  /** The approximate size of each object. */
  readonly bytes: number;

  private constructor(of: CreateContext, dependencies: Dependencies, object: KubeObject, warnings: readonly string[]) {
    this.#createContext = of;
    this.#dependencies = dependencies;
    this.#template = templateOf(object, object.metadata.creationTimestamp);
    this.warnings = warnings;
    this.bytes = jsonSize(object);
  }

  /** Undefined where the object has more that is its own: labels with its uid, conditions with the time. */
  static of(
    createContext: CreateContext,
    dependencies: Dependencies,
    object: KubeObject,
    warnings: readonly string[],
  ): RepeatedCreate | undefined {
    const { name, uid, creationTimestamp } = object.metadata;
    const text = storedText(marked(object, 'now'));
    if ([name, uid, creationTimestamp].some((value) => !value || text.includes(value))) return undefined;
    return new RepeatedCreate(createContext, dependencies, object, warnings);
  }

  get generateName(): string {
    return this.#template.object.metadata.generateName ?? '';
  }

  /** Whether a create with the same body under these circumstances would come to the same. */
  holdsFor({ context, target, tracking }: CreateContext): boolean {
    const before = this.#createContext;
    return (
      this.#dependencies.unchanged &&
      target.resource === before.target.resource &&
      target.namespace === before.target.namespace &&
      tracking?.manager === before.tracking?.manager &&
      (context.user === before.context.user || isDeepStrictEqual(context.user, before.context.user))
    );
  }

  /** Another object of the body, and its stored text. Milliseconds since the epoch. */
  next(name: string, now: number): { readonly object: Mutable<KubeObject>; readonly sections: () => Sections } {
    const time = formatTime(now);
    if (time !== this.#template.object.metadata.creationTimestamp)
      this.#template = templateOf(this.#template.object, time);
    const { object, sections } = this.#template;
    const uid = newUid();
    // Names of some kinds may have quotes in them.
    const written = () => JSON.stringify(name).slice(1, -1);
    return {
      // Only its metadata is changed, which is its own.
      object: { ...object, metadata: { ...object.metadata, name, uid } } as Mutable<KubeObject>,
      sections: () =>
        sections.map((text) =>
          typeof text === 'string' ? text.replace(marks.uid, uid).replace(marks.name, written) : text,
        ),
    };
  }
}

function templateOf(created: KubeObject, time: string): Template {
  const object = marked(created, time);
  const sections = changedSections(object).map((text = '') =>
    text.includes(marks.name) || text.includes(marks.uid) ? text : Buffer.from(text),
  );
  return { object, sections };
}

function marked(object: KubeObject, time: string): KubeObject {
  const managedFields = deepFreeze(object.metadata.managedFields?.map((entry) => ({ ...entry, time })));
  return {
    ...object,
    metadata: { ...object.metadata, ...marks, creationTimestamp: time, ...(managedFields && { managedFields }) },
  };
}
