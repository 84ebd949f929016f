/** The characters that Go leaves alone when it escapes a path. */
const NEEDS_ESCAPE = /[^\w\-.~$&+,/:;=@]/g;
/** A path with only these is sent as it was written. */
const IS_ESCAPED = /^[\w\-.~$&+,/:;=@!'()*[\]%]*$/;
const BROKEN_ESCAPE = /%(?![\da-f]{2})/i;

/** Both work on strings with one character for each byte. */
const escaped = (bytes: string) =>
  bytes.replace(NEEDS_ESCAPE, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);
const unescaped = (bytes: string) =>
  bytes.replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));

/** The path and query that Kubernetes requests for `httpGet.path`. Strict servers answer 400 to other spellings. */
export function requestTarget(written: string): string {
  const bytesOf = (text: string) => Buffer.from(text).toString('latin1');
  const rooted = (path: string) => (path.startsWith('/') ? path : `/${path}`);
  // Kubernetes parses the text as a URL, in which two slashes begin a host, and then replaces that host.
  const [, path = '', query = ''] = /^(?:(?:https?:)?\/\/(?!\/)[^/?#]*)?([^?#]*)(\?[^#]*)?/.exec(written) ?? [];
  if (BROKEN_ESCAPE.test(path)) return rooted(escaped(bytesOf(written)));
  return rooted(IS_ESCAPED.test(path) ? path : escaped(unescaped(bytesOf(path)))) + query;
}
