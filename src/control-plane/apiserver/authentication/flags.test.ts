import { expect, test } from 'vitest';
import { readAuthenticationFlags } from './flags.ts';

const OIDC = { oidcIssuerUrl: 'https://issuer.invalid', oidcClientId: 'c' };

test.each([
  [{ oidcIssuerUrl: undefined }, 'must be specified together'],
  [{ oidcClientId: undefined }, 'must be specified together'],
  [{ authenticationConfig: '/file' }, 'mutually exclusive'],
  [{ oidcSigningAlgs: ['none'] }, 'unsupported signing alg: "none"'],
  [{ oidcRequiredClaim: ['team'] }, 'write team as CLAIM=VALUE'],
])('refuses the OIDC flags with %o', (flags, message) => {
  expect(() => readAuthenticationFlags({ ...OIDC, ...flags })).toThrow(message);
});

test.each([
  [{}, 'sub', 'https://issuer.invalid#'],
  [{ oidcUsernameClaim: 'email' }, 'email', ''],
  [{ oidcUsernamePrefix: '-' }, 'sub', ''],
  [{ oidcUsernamePrefix: 'oidc:' }, 'sub', 'oidc:'],
])('with %j, the user name is the claim %s after "%s"', (flags, claim, prefix) => {
  expect(readAuthenticationFlags({ ...OIDC, ...flags }).jwt?.configuration.jwt).toMatchObject([
    { issuer: { url: OIDC.oidcIssuerUrl, audiences: ['c'] }, claimMappings: { username: { claim, prefix } } },
  ]);
});
