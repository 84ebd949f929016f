import { Resolver } from 'node:dns/promises';
import { realClock } from '../../lib/async/clock.ts';
import { isError } from '../../lib/errors/is-error.ts';

/** Every recursive resolver has it in its cache, so the query goes no further. */
const NAME = 'a.root-servers.net';

/** "" if the server, or else the host's resolver, answers for a name on the internet. "No such name" is an answer. */
export async function outsideLookupError(timeout: number, server?: string): Promise<string> {
  const resolver = new Resolver({ timeout, maxTimeout: timeout, tries: 1 });
  if (server) resolver.setServers([server]);
  // Node looks at the resolver's own time limit only once a second, and so waits up to a second more.
  const timer = realClock.after(timeout, () => resolver.cancel());
  const code = await resolver.resolve4(NAME).then(
    () => '',
    (error: unknown) => String(isError(error) && 'code' in error ? error.code : error),
  );
  timer.stop();
  if (code === 'ECANCELLED') return 'ETIMEOUT';
  return ['ENOTFOUND', 'ENODATA'].includes(code) ? '' : code;
}
