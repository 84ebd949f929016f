import { isDnsName } from '../../model/hostnames.ts';
import type { CookieAffinity } from '../../model/model.ts';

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
