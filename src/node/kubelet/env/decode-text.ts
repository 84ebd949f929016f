import { isUtf8 } from 'node:buffer';

/**
 * Decodes as Go does when it writes a container's OCI spec: each byte outside a valid UTF-8 sequence becomes U+FFFD.
 * Node's decoder would replace a truncated sequence as a whole, and so give another value than Kubernetes.
 */
export function decodeText(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  const sequences =
    /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{2}|([\x80-\xff])/g;
  const repaired = bytes.toString('latin1').replace(sequences, (all, stray) => (stray ? '\xef\xbf\xbd' : all));
  return Buffer.from(repaired, 'latin1').toString();
}
