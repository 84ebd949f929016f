// The path of ACME HTTP-01 challenges, which is exempt from logins.
import type { Filter, HttpRule } from '../../model/model.ts';

export const CHALLENGE_PREFIX = '/.well-known/acme-challenge';

/** One token's path, as in cert-manager's solver Ingress. */
export const isChallengePath = (path: string): boolean => /^\/\.well-known\/acme-challenge\/[\w-]+$/.test(path);

const isLogin = ({ type }: Filter) => type.endsWith('Auth');

export const hasLogin = (filters: readonly Filter[]): boolean => filters.some(isLogin);

/** Address lists still apply, as in ingress-nginx. */
export const withoutLogin = (rule: HttpRule): HttpRule => ({
  ...rule,
  filters: rule.filters?.filter((filter) => !isLogin(filter)),
});
