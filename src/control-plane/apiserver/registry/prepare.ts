/** Sets the fields that the server owns, and validates. The result is a promise only if validation yields. */

import { type ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { keepNullLists } from '../../../kube/schema/decode/empty-lists.ts';
import type { FieldError } from '../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { runSteps } from '../../../lib/async/time-slices.ts';
import { newUid } from '../../../lib/uid.ts';
import type { StrategyContext, Warnings } from '../interfaces/strategy.ts';
import {
  createdMetadataProblems,
  orderedOnCreate,
  orderedOnUpdate,
  updatedMetadataProblems,
} from '../metadata/metadata-rules.ts';
import { canonicalMetadata } from '../metadata/object-meta.ts';
import { errorsOfVersion, warningOfVersion } from '../validation/later-versions.ts';
import { defaultPrepareForCreate, defaultPrepareForUpdate, subresourceStrategy } from './defaults.ts';
import { dropGatedFields } from './drop-gated.ts';
import type { Write } from './write.ts';

export const invalidObject = ({ storage }: Write, name: string | undefined, found: readonly FieldError[]): ApiError =>
  errors.invalid({ group: storage.group, kind: storage.data.kind }, name ?? '', found);

const withProblems = (context: StrategyContext, metadataProblems: readonly FieldError[]): StrategyContext =>
  metadataProblems.length === 0 ? context : { ...context, metadataProblems };

function warn(warnings: Warnings | undefined, context: StrategyContext): Promise<void> | void {
  const found = warnings && 'next' in warnings ? runSteps(warnings) : warnings;
  if (found instanceof Promise) return found.then((late) => warn(late, context));
  if (found) for (const warning of found) context.warn(warningOfVersion(warning, context.minor));
}

export function prepareCreate(
  write: Write,
  object: Mutable<KubeObject>,
  context: StrategyContext,
): Promise<void> | void {
  const { storage } = write;
  const { strategy } = storage;
  object.metadata.uid = newUid();
  object.metadata.creationTimestamp = formatTime(context.now);
  dropGatedFields(storage.schema, object, undefined, context.warn, context.gates);
  if (strategy.prepareForCreate) strategy.prepareForCreate(object, context);
  else defaultPrepareForCreate(storage, object);
  object.metadata = canonicalMetadata(object.metadata);
  const ofMetadata = createdMetadataProblems(write.target.resource, object.metadata, context.minor);
  const conclude = (as36: readonly FieldError[]): Promise<void> | void => {
    const found = errorsOfVersion(as36, storage, { object, old: undefined }, context);
    if (ofMetadata.length + found.length > 0)
      throw invalidObject(write, object.metadata.name, orderedOnCreate(write.target.resource, ofMetadata, found));
    return warn(strategy.warnings?.(object, undefined, context.minor), context);
  };
  const found = strategy.validateCreate?.(object, withProblems(context, ofMetadata)) ?? [];
  return found instanceof Promise ? found.then(conclude) : conclude(found);
}

export function prepareUpdate(
  write: Write,
  object: Mutable<KubeObject>,
  old: KubeObject,
  context: StrategyContext,
): Promise<void> | void {
  const { storage } = write;
  const { resource, subresource } = write.target;
  const { strategy } = storage;
  const sub = subresource === '' ? undefined : subresourceStrategy(storage, subresource);
  object.metadata.generation = old.metadata.generation;
  if (!storage.custom) keepNullLists(storage.schema, object, old);
  dropGatedFields(storage.schema, object, old, context.warn, context.gates);
  if (sub) sub.prepareForUpdate(object, old, context);
  else if (strategy.prepareForUpdate) strategy.prepareForUpdate(object, old, context);
  else defaultPrepareForUpdate(storage, object, old);
  const meta = object.metadata;
  meta.uid ||= old.metadata.uid;
  meta.creationTimestamp = old.metadata.creationTimestamp;
  if (old.metadata.deletionTimestamp) meta.deletionTimestamp = old.metadata.deletionTimestamp;
  meta.deletionGracePeriodSeconds ??= old.metadata.deletionGracePeriodSeconds;
  meta.selfLink = undefined;
  // Keep unchanged labels and owners shared among the pods of one template.
  if (deepEqual(meta.labels, old.metadata.labels)) meta.labels = old.metadata.labels as typeof meta.labels;
  const { ownerReferences } = old.metadata;
  if (deepEqual(meta.ownerReferences, ownerReferences)) Object.assign(meta, { ownerReferences });
  object.metadata = canonicalMetadata(meta);
  const { validateUpdate, warnings } = sub ?? strategy;
  const ofMetadata = updatedMetadataProblems(resource, subresource, object.metadata, old.metadata, context.minor);
  const conclude = (as36: readonly FieldError[]): Promise<void> | void => {
    const found = errorsOfVersion(as36, storage, { object, old }, context);
    if (ofMetadata.length + found.length > 0)
      throw invalidObject(write, object.metadata.name, orderedOnUpdate(storage, subresource, ofMetadata, found));
    return warn(warnings?.(object, old, context.minor), context);
  };
  const found = validateUpdate?.(object, old, withProblems(context, ofMetadata)) ?? [];
  return found instanceof Promise ? found.then(conclude) : conclude(found);
}
