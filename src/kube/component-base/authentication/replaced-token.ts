import { createHash } from 'node:crypto';

/**
 * On a legacy token Secret: the hash of a token that is to be replaced, or was. That token still works while its
 * signing key is trusted, because pods read the new one only later.
 */
export const REPLACED_TOKEN_ANNOTATION = 'skiff.dev/replaced-token-sha256';

export const tokenHash = (token: string | Buffer): string => createHash('sha256').update(token).digest('hex');
