import { Resolver } from 'node:dns/promises';
import { slowdown } from '../../lib/async/patience.ts';
import { isError } from '../../lib/errors/is-error.ts';

/** Every recursive resolver has it in its cache, so the query goes no further. */
const NAME = 'a.root-servers.net';
/** Cluster DNS turns to its second upstream after two seconds. */
const TIMEOUT_MS = 2500;

/** "" if the server, or else the host's resolver, answers for a name on the internet. "No such name" is an answer. */
export async function outsideLookupError(server?: string): Promise<string> {
  const timeout = Math.round(TIMEOUT_MS * slowdown());
  const resolver = new Resolver({ timeout, maxTimeout: timeout, tries: 1 });
  if (server) resolver.setServers([server]);
  const code = await resolver.resolve4(NAME).then(
    () => '',
    (error: unknown) => String(isError(error) && 'code' in error ? error.code : error),
  );
  return ['ENOTFOUND', 'ENODATA'].includes(code) ? '' : code;
}
