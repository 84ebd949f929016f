import type { ClientConfig, Impersonation } from './config.ts';

type Headers = Record<string, string | string[]>;

/** Node sends one byte for each character of a header, and the server reads UTF-8. */
const asBytes = (text: string) => Buffer.from(text).toString('latin1');

const escapeKey = (key: string) => encodeURIComponent(key).replaceAll('(', '%28').replaceAll(')', '%29');

/** https://kubernetes.io/docs/reference/access-authn-authz/authentication/#user-impersonation */
const impersonationHeaders = ({ user, uid, groups = [], extra = {} }: Impersonation): Headers => ({
  'impersonate-user': asBytes(user),
  ...(uid && { 'impersonate-uid': asBytes(uid) }),
  ...(groups.length > 0 && { 'impersonate-group': groups.map(asBytes) }),
  ...Object.fromEntries(
    Object.entries(extra).map(([key, values]) => [`impersonate-extra-${escapeKey(key)}`, values.map(asBytes)]),
  ),
});

/** The headers that say who sends a request. */
export async function identityHeaders(config: ClientConfig, impersonate = config.impersonate): Promise<Headers> {
  const token = typeof config.token === 'function' ? await config.token() : config.token;
  const { username, password = '' } = config;
  return {
    ...(username && { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` }),
    ...(token && { authorization: `Bearer ${token}` }),
    ...(impersonate && impersonationHeaders(impersonate)),
  };
}
