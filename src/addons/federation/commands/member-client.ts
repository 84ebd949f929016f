import type { Secret } from '../../../api/core/v1.gen.ts';
import type { Client } from '../../../client/client.ts';
import { createHttpClient } from '../../../client/http/http-client.ts';
import type { Clock } from '../../../utils/async/clock.ts';
import { within } from '../../../utils/async/hedge.ts';
import { messageOf } from '../../../utils/errors/message-of.ts';
import { endpointOf, tokenOf } from '../members/credentials.ts';

const CONNECT_TIMEOUT_MS = 10_000;

/** A client with the hub's credentials for a member. */
export const memberClient = (secret: Secret, clock: Clock): Client =>
  createHttpClient({ config: { ...endpointOf(secret), token: tokenOf(secret) }, userAgent: 'skiff', clock });

/** Why the member does not answer; empty if it does. */
export async function connectionProblem(member: Client, clock: Clock, timeoutMs = CONNECT_TIMEOUT_MS): Promise<string> {
  const answer = member.raw('/version').then(() => '', messageOf);
  return (await within(clock, timeoutMs, answer)) ?? 'timeout';
}
