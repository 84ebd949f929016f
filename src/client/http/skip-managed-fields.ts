/** Inside a JSON string the quotes would be escaped, so only a real key matches. Entries hold no arrays. */
const MANAGED_FIELDS = /"managedFields":\[\{"manager"[^"[\]]*(?:"[^"\\]*(?:\\.[^"\\]*)*"[^"[\]]*)*\]/g;

/** Empties the managedFields in compact JSON. They are half of a pod's text, and slower to parse than the rest. */
export const skipManagedFields = (json: string): string => json.replace(MANAGED_FIELDS, '"managedFields":[]');
