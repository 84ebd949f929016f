import type { ObjectRef } from '../../../api/machinery/object-ref.ts';
import { useMissing } from '../data/use-missing.ts';
import { Badge, ObjectLink } from './layout.tsx';

/** A link to an object, or its name and a badge while it does not exist. Each one opens a watch. */
export function CheckedLink({ to }: { readonly to: ObjectRef }) {
  return useMissing(to) ? (
    <span>
      {to.name} <Badge tone="warning">Not found</Badge>
    </span>
  ) : (
    <ObjectLink to={to} />
  );
}
