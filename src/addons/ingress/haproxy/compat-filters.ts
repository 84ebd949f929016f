import type { CompatFilter } from '../model/compat-filters.ts';
import { encodePath } from '../model/paths.ts';
import { argument, literal, wholeRegex, word } from './escape.ts';
import { respond } from './respond.ts';

const SCRATCH_HEADER = 'x-skiff-url';
const COMPRESSED_TYPES =
  'text/html text/plain text/css text/xml text/javascript text/csv application/javascript application/json application/xml image/svg+xml';

/** HAProxy reads a backslash in a replacement as an escape, after it has evaluated the format. */
const format = (value: string, encode = (text: string) => text.replaceAll('\\', '%5C')) =>
  value
    .split(/\$([1-9])/)
    .map((part, index) => (index % 2 === 0 ? literal(encode(part)) : `\\\\${part}`))
    .join('') || '%[str()]';

/** The configuration lines of a valid filter. */
export function compatLines(filter: CompatFilter, id: string): string[] {
  switch (filter.type) {
    case 'RedirectRegex': {
      const url = `req.fhdr(${SCRATCH_HEADER})`;
      const redirect = (status: number) => `http-request redirect location %[${url}] code ${status} if ${id}`;
      return [
        `http-request set-header ${SCRATCH_HEADER} %[req.fhdr(x-forwarded-proto)]://%[req.fhdr(host)]%[pathq]`,
        `http-request set-var(txn.${id}) ${url}`,
        `http-request replace-header ${SCRATCH_HEADER} ${wholeRegex(filter.pattern)} ${format(filter.value)}`,
        `acl ${id} ${url},strcmp(txn.${id}) -m bool`,
        ...(filter.otherStatus ? [`${redirect(filter.otherStatus)} !{ method GET }`] : []),
        redirect(filter.status),
        `http-request del-header ${SCRATCH_HEADER}`,
      ];
    }
    case 'ReplacePath': {
      const { header, value, mayEmpty, ifEmpty } = filter;
      const pattern = wholeRegex(filter.pattern);
      return [
        `acl ${id} path -m reg ${pattern}`,
        ...(header ? [`http-request set-header ${word(header.name)} %[path] if ${id}`] : []),
        ...(header?.value
          ? [`http-request replace-header ${word(header.name)} ${pattern} ${format(header.value)} if ${id}`]
          : []),
        ...(header && mayEmpty
          ? [
              `http-request set-var(txn.${id}) path`,
              `http-request set-var(txn.no_path) bool(true) if ${id} { req.fhdr(${argument(header.name)}),strcmp(txn.${id}) eq 0 }`,
            ]
          : []),
        // The slash keeps the path of an HTTP/2 request apart from its authority.
        `http-request replace-path ${pattern} /${format(value, encodePath)}`,
        ...(ifEmpty ? [`http-request set-path /${literal(encodePath(ifEmpty))} if { var(txn.no_path) -m found }`] : []),
        ...(mayEmpty ? [] : ['http-request unset-var(txn.no_path)']),
        `http-request replace-path ^//(.*) /\\\\1`,
        // Removing "/app" from "/app../x" would otherwise leave the backend's root.
        `${respond(400)} if { path -m reg -i ${word('(/|%2F)\\.\\.?(/|%2F|$)')} }`,
      ];
    }
    case 'MergeSlashes':
      return ['http-request normalize-uri path-merge-slashes if { path_sub // }'];
    case 'CopyHeader':
      return [`http-request set-header ${word(filter.to)} %[req.fhdr(${argument(filter.from)})]`];
    case 'RequestId':
      return [`http-request set-header x-request-id %[uuid,regsub(-,,g)] unless { req.fhdr(x-request-id) -m found }`];
    case 'Compress':
      return ['filter compression', 'compression algo gzip', `compression type ${COMPRESSED_TYPES}`];
    case 'ContentLengthLimit':
      return [`${respond(413)} if { req.hdr_val(content-length) gt ${filter.bytes} }`];
  }
}
