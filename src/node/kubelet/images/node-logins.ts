import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { readBounded } from '../../../lib/fs/text-file.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import type { Logger } from '../../../lib/log.ts';
import { authsFor, type Credential } from './credentials.ts';

/** The logins for an image in the node's config.json, which every pod may use. The file may appear or change at any time. */
export function nodeLogins(file: string | undefined, image: string, log: Pick<Logger, 'warn'>): Credential[] {
  if (!file) return [];
  try {
    const config = jsonParse(readBounded(file));
    return authsFor(image, isJsonObject(config) && config.auths).map((auth) => ({ ownerUid: undefined, auth }));
  } catch (error) {
    // The parser's message may quote a password.
    if (!isErrno(error, 'ENOENT')) log.warn({ file }, "the node's registry logins are not a readable JSON file");
    return [];
  }
}
