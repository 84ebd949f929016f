// HAProxy's `cookie` setting has only fixed attributes. Rules add what depends on the request or the time.
import { AFFINITY_VALUE, type CookieAffinity } from '../model/model.ts';
import { quoteRegex } from '../model/regex.ts';
import { wholeRegex, word } from './escape.ts';

/** The form that nginx writes. Browsers prefer Max-Age, so the short year does no harm after 2069. */
const EXPIRES_FORMAT = '%a, %d-%b-%y %H:%M:%S GMT';

export function affinityLines(affinity: CookieAffinity): string[] {
  const { name, path, domain, maxAgeSeconds, expiresSeconds, sameSite, secure, tag } = affinity;
  const attributes = [
    path && `Path=${path}`,
    domain && `Domain=${domain}`,
    maxAgeSeconds !== undefined && `Max-Age=${maxAgeSeconds}`,
    sameSite && `SameSite=${sameSite}`,
    secure === true && 'Secure',
  ].flatMap((attribute) => (attribute ? [` attr ${word(attribute)}`] : []));
  const pair = `${quoteRegex(name)}=${AFFINITY_VALUE}`;
  const rewrite = (format: string) =>
    `http-after-response replace-header set-cookie ${wholeRegex(`(${pair})(;.*)`)} ${word(format)}`;
  // The value is a hash of the endpoint's address, so it holds on every node and across reloads.
  const lines = [
    `cookie ${word(name)} insert indirect nocache httponly dynamic${attributes.join('')}`,
    'dynamic-cookie-key skiff',
  ];
  if (secure === 'if-https')
    lines.push(
      'http-request set-var(txn.secure_cookie) bool(true) if { req.fhdr(x-forwarded-proto) -m str https }',
      `${rewrite(String.raw`\1\2; Secure`)} if { var(txn.secure_cookie) -m found }`,
    );
  if (expiresSeconds !== undefined)
    lines.push(rewrite(String.raw`\1\2; Expires=%[date(${expiresSeconds}),utime("${EXPIRES_FORMAT}")]`));
  if (tag)
    lines.push(
      String.raw`http-request replace-header cookie ${wholeRegex(String.raw`((?:.*;\s*)?${pair})\.${tag}(;.*)?`)} \\1\\2`,
      rewrite(String.raw`\1.${tag}\2`),
    );
  return lines;
}
