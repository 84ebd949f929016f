/** A JSON document under construction. */
export type Json = { [key: string]: unknown };

export interface GroupVersionKind {
  readonly group: string;
  readonly kind: string;
  readonly version: string;
}

/** A GroupVersionKind with its fields in OpenAPI's order. */
export function gvk(group: string, version: string, kind: string): GroupVersionKind {
  return { group, kind, version };
}
