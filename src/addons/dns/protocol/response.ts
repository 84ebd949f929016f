import { addressBytes } from '../../../lib/net/ip.ts';
import { AA, CD, HEADER, IN, optRecord, QR, type Query, RA, type Rcode, RD, TC, TYPE } from './wire.ts';

export type RecordData =
  | { readonly type: 'A' | 'AAAA'; readonly address: string }
  | { readonly type: 'CNAME' | 'PTR' | 'NS'; readonly target: string }
  | {
      readonly type: 'SRV';
      readonly priority: number;
      readonly weight: number;
      readonly port: number;
      readonly target: string;
    }
  | { readonly type: 'TXT'; readonly text: string }
  | {
      readonly type: 'SOA';
      readonly primary: string;
      readonly mailbox: string;
      readonly serial: number;
      readonly minimum: number;
    };

export interface ResourceRecord {
  /** Without the final dot. */
  readonly name: string;
  readonly ttl: number;
  readonly data: RecordData;
}

export interface Response {
  readonly rcode: Rcode;
  readonly authoritative: boolean;
  readonly answers: readonly ResourceRecord[];
  readonly authorities?: readonly ResourceRecord[];
  readonly additionals?: readonly ResourceRecord[];
}

/** A response without records. */
export const plain = (rcode: Rcode): Response => ({ rcode, authoritative: false, answers: [] });

const NO_OPT = Buffer.alloc(0);

/**
 * Encodes a response in at most `limit` bytes. Records that do not fit are dropped, and dropped answers set the TC bit
 * (RFC 2181, section 9), so that old resolvers still get some and others retry over TCP.
 */
export function encodeResponse(query: Query, response: Response, limit: number): Buffer {
  const opt = query.edns ? optRecord(query.edns.dnssecOk, response.rcode >> 4) : NO_OPT;
  const writer = new Writer(query, limit - opt.length);
  let flags = QR | RA | (response.rcode & 15);
  if (response.authoritative) flags |= AA;
  if (query.recursionDesired) flags |= RD;
  if (query.checkingDisabled) flags |= CD;
  const answers = writer.records(response.answers);
  if (answers < response.answers.length) flags |= TC;
  const authorities = flags & TC ? 0 : writer.records(response.authorities ?? []);
  const additionals = flags & TC ? 0 : writer.records(response.additionals ?? []);
  const message = Buffer.concat([writer.bytes(), opt]);
  message.writeUInt16BE(query.id, 0);
  message.writeUInt16BE(flags, 2);
  message.writeUInt16BE(1, 4);
  message.writeUInt16BE(answers, 6);
  message.writeUInt16BE(authorities, 8);
  message.writeUInt16BE(additionals + (query.edns ? 1 : 0), 10);
  return message;
}

/** A header-only error response, for a message whose question cannot be parsed. */
export function encodeRefusal(refusal: {
  readonly id: number;
  readonly opcode: number;
  readonly rcode: Rcode;
}): Buffer {
  const message = Buffer.alloc(HEADER);
  message.writeUInt16BE(refusal.id, 0);
  message.writeUInt16BE(QR | (refusal.opcode << 11) | refusal.rcode, 2);
  return message;
}

const MAX_RECORD_BYTES = 1024;
/** Encoding is synchronous and its result is copied, so one buffer serves all responses. */
const scratch = Buffer.allocUnsafeSlow(0xffff + MAX_RECORD_BYTES);

class Writer {
  readonly #buffer = scratch;
  readonly #limit: number;
  /** Offsets of the names and suffixes already written, for name compression. */
  readonly #names = new Map<string, number>();
  #at: number;
  #full = false;

  constructor(query: Query, limit: number) {
    this.#limit = limit;
    this.#buffer.fill(0, 0, HEADER);
    query.question.copy(this.#buffer, HEADER);
    this.#at = HEADER + query.question.length;
    const name = query.labels.join('.');
    let start = 0;
    for (const label of query.labels) {
      this.#names.set(name.slice(start), HEADER + start);
      start += label.length + 1;
    }
  }

  /** Writes records as long as they fit; returns how many did. */
  records(records: readonly ResourceRecord[]): number {
    let written = 0;
    for (const record of records) {
      if (this.#full) break;
      const start = this.#at;
      this.#record(record);
      if (this.#at > this.#limit) {
        this.#at = start;
        this.#full = true; // write no more records: compression pointers could refer to the dropped one
      } else written++;
    }
    return written;
  }

  bytes(): Buffer {
    return this.#buffer.subarray(0, this.#at);
  }

  #record({ name, ttl, data }: ResourceRecord): void {
    this.#name(name);
    this.#u16(TYPE[data.type]);
    this.#u16(IN);
    this.#u32(ttl);
    const lengthAt = this.#at;
    this.#u16(0);
    this.#data(data);
    this.#buffer.writeUInt16BE(this.#at - lengthAt - 2, lengthAt);
  }

  #data(data: RecordData): void {
    switch (data.type) {
      case 'A':
      case 'AAAA': {
        const bytes = addressBytes(data.address) ?? new Uint8Array(data.type === 'A' ? 4 : 16);
        this.#buffer.set(bytes, this.#at);
        this.#at += bytes.length;
        break;
      }
      case 'CNAME':
      case 'PTR':
      case 'NS':
        this.#name(data.target);
        break;
      case 'SRV':
        this.#u16(data.priority);
        this.#u16(data.weight);
        this.#u16(data.port);
        this.#name(data.target, false); // RFC 2782 forbids compression here
        break;
      case 'TXT':
        this.#label(data.text);
        break;
      case 'SOA':
        this.#name(data.primary);
        this.#name(data.mailbox);
        for (const number of [data.serial, 7200, 1800, 86_400, data.minimum]) this.#u32(number);
        break;
    }
  }

  #name(name: string, compress = true): void {
    for (let start = 0; start < name.length; ) {
      const rest = name.slice(start);
      const known = this.#names.get(rest);
      if (compress && known !== undefined) {
        this.#u16(0xc000 | known);
        return;
      }
      if (known === undefined && this.#at < 0x4000 && this.#at < this.#limit) this.#names.set(rest, this.#at);
      const dot = rest.indexOf('.');
      const label = dot < 0 ? rest : rest.slice(0, dot);
      this.#label(label);
      start += label.length + 1;
    }
    this.#buffer[this.#at++] = 0;
  }

  #label(text: string): void {
    const length = this.#buffer.write(text.slice(0, 255), this.#at + 1, 'latin1');
    this.#buffer[this.#at] = length;
    this.#at += length + 1;
  }

  #u16(value: number): void {
    this.#at = this.#buffer.writeUInt16BE(value, this.#at);
  }

  #u32(value: number): void {
    this.#at = this.#buffer.writeUInt32BE(value, this.#at);
  }
}
