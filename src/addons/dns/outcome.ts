import { decode, encode } from 'dns-packet';
import type { Forwarded } from './forwarder.ts';
import { encodeResponse, plain, type ResourceRecord, type Response } from './protocol/response.ts';
import { adaptAnswer, HEADER, type Query, RCODE, readAnswer } from './protocol/wire.ts';

/** Records from this server, or an upstream's message. */
export type Outcome = Response | Forwarded;

const AUTHENTIC_DATA = 0x0020;

export const rcodeOf = (outcome: Outcome): number => ('shape' in outcome ? outcome.shape.rcode : outcome.rcode);

export const encodeOutcome = (query: Query, outcome: Outcome, limit: number): Buffer =>
  'shape' in outcome
    ? adaptAnswer(outcome.message, outcome.shape, query, outcome.ageSeconds, limit)
    : encodeResponse(query, outcome, limit);

/** Makes the outcome for the name `from` that of `query`. Clients discard records for a name that they did not ask for. */
export function renamed(outcome: Outcome, from: string, query: Query): Outcome {
  const name = query.labels.join('.');
  const rename = <T extends { readonly name: string }>(record: T): T =>
    record.name.toLowerCase() === from ? { ...record, name } : record;
  if (!('shape' in outcome)) return { ...outcome, answers: outcome.answers.map(rename) };
  try {
    const packet = decode(outcome.message);
    // Signatures do not hold for another name.
    const answers = packet.answers?.filter(({ type }) => type !== 'RRSIG').map(rename);
    const records = encode({ ...packet, flags: (packet.flags ?? 0) & ~AUTHENTIC_DATA, questions: [], answers });
    const message = Buffer.concat([records.subarray(0, HEADER), query.question, records.subarray(HEADER)]);
    message.writeUInt16BE(1, 4);
    const shape = readAnswer(message, message.readUInt16BE(0), query.question);
    return shape ? { message, shape, ageSeconds: outcome.ageSeconds } : plain(RCODE.SERVFAIL);
  } catch {
    return plain(RCODE.SERVFAIL);
  }
}

/** `alias` ends with a CNAME, and `target` is the outcome for that name. */
export function followed(alias: Response, target: Outcome): Response {
  const code = rcodeOf(target);
  const rcode = code === RCODE.NOERROR || code === RCODE.NXDOMAIN ? code : RCODE.SERVFAIL;
  try {
    return {
      ...alias,
      rcode,
      answers: [...alias.answers, ...('shape' in target ? addressesIn(target) : target.answers)],
    };
  } catch {
    return { ...alias, rcode: RCODE.SERVFAIL };
  }
}

function addressesIn({ message }: Forwarded): ResourceRecord[] {
  return (decode(message).answers ?? []).flatMap((answer): ResourceRecord[] => {
    if (answer.type === 'A' || answer.type === 'AAAA')
      return [{ name: answer.name, ttl: answer.ttl ?? 0, data: { type: answer.type, address: answer.data } }];
    if (answer.type !== 'CNAME') return [];
    return [{ name: answer.name, ttl: answer.ttl ?? 0, data: { type: 'CNAME', target: answer.data } }];
  });
}
