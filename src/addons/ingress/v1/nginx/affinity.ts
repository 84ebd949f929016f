import { isDnsName } from '../../model/hostnames.ts';
import type { CookieAffinity, Template } from '../../model/model.ts';
import { backendProblem } from '../../model/validate.ts';
import { parseVariables } from '../features/variables.ts';

/** Undefined for an empty key, or one with a variable that the proxy does not have. */
export function parseHashKey(text: string): Template | undefined {
  const { value: hashBy } = parseVariables(text.replaceAll('binary_remote_addr', 'remote_addr'));
  return hashBy?.length && !backendProblem({ hashBy }) ? hashBy : undefined;
}

export const parseCookieDomain = (text: string): string | undefined =>
  isDnsName(text.toLowerCase().replace(/^\./, '')) ? text.toLowerCase() : undefined;

/** ingress-nginx marks the cookie Secure on HTTPS, even with session-cookie-secure "false". */
export const nginxCookie = (cookie: CookieAffinity, domain: string | undefined, expires: string): CookieAffinity => ({
  ...cookie,
  domain,
  secure: cookie.secure || 'if-https',
  // The reader of annotations reports an invalid value.
  expiresSeconds: /^\d{1,9}$/.test(expires) ? Number(expires) : undefined,
});
