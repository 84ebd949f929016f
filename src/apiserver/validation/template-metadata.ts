import type { ObjectMeta } from '../../api/meta/v1.gen.ts';
import type { FieldErrorList } from '../../api/validation/values.ts';
import { validateLabels } from '../../api/validation/values.ts';
import { fieldErrors, type Path } from '../../schema/field-error.ts';
import { wasGivenEmpty } from '../../schema/given-empty.ts';
import { metadataFields, validateAnnotations } from '../metadata/object-meta.ts';

/** Of a claim that is yet to be made, for a volume or a device, only labels and annotations can be told. */
export function checkTemplateMetadata(meta: Partial<ObjectMeta>, path: Path, found: FieldErrorList): void {
  const { annotations, labels } = meta;
  if (annotations) validateAnnotations(annotations, path.child('metadata', 'annotations'), found);
  if (labels) validateLabels(labels, path.child('metadata', 'labels'), found);
  for (const field of metadataFields) {
    if (field === 'labels' || field === 'annotations') continue;
    const value = meta[field];
    const isZero = value === undefined || value === null || value === '' || (value === 0 && field === 'generation');
    if (isZero && !wasGivenEmpty(meta, field)) continue;
    // Go's UID with its first letter made small.
    found.push(fieldErrors.forbidden(path.child('metadata', field === 'uid' ? 'uID' : field), 'cannot be set'));
  }
}
