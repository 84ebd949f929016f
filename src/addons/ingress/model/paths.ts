export const percentEncode = (text: string): string =>
  Buffer.from(text).toString('hex').toUpperCase().replace(/../g, '%$&');

/** Percent-encodes what may not appear in a URL's path. Existing escapes stay. */
export const encodePath = (path: string): string => path.replace(/[^\w\-.~!$&'()*+,;=:@/%[\]|^]+/g, percentEncode);

/**
 * The form in which paths are compared. Backends decode escapes and merge slashes, so a rule that restricts /admin must
 * also match /%61dmin and //admin.
 */
export function normalizePath(path: string): string {
  return encodePath(path)
    .replace(/%[0-9a-f]{2}/gi, (escaped) => {
      const character = String.fromCharCode(Number.parseInt(escaped.slice(1), 16));
      return /[\w\-.~/]/.test(character) ? character : escaped.toUpperCase();
    })
    .replace(/\/{2,}/g, '/');
}

/** A normalized prefix without its trailing slash; "" for the root. */
export const prefixOf = (path: string): string => normalizePath(path).replace(/\/$/, '');
