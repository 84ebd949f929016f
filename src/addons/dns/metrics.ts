import { type Cell, type Distribution, exponential, labelText, type Registry } from '../../lib/metrics.ts';
import { RCODE } from './protocol/wire.ts';

/** Where a response came from: the cluster zone or static hosts, or an upstream server or its cache. */
type Source = 'local' | 'forward';

/** Counts responses. Series are looked up once, because this runs for every query. */
export class DnsMetrics {
  /** By rcode. */
  readonly #responses: Record<Source, Map<number, Cell>>;
  readonly #otherCodes: Cell;
  readonly #forwardSeconds: Distribution;

  constructor(registry: Registry) {
    const responses = registry.counter('skiff_dns_responses_total', 'DNS responses by source and rcode.');
    const cells = (source: Source) =>
      new Map(Object.entries(RCODE).map(([rcode, value]) => [value, responses.of(labelText({ source, rcode }))]));
    this.#responses = { local: cells('local'), forward: cells('forward') };
    this.#otherCodes = responses.of(labelText({ source: 'forward', rcode: 'OTHER' }));
    const help = 'Time to answer forwarded DNS queries, cache hits included.';
    this.#forwardSeconds = registry
      .histogram('skiff_dns_forward_duration_seconds', help, exponential(0.00025, 4, 8))
      .of('');
  }

  /** Returns `response` after counting it. */
  count(response: Buffer | Promise<Buffer> | undefined): Buffer | Promise<Buffer> | undefined {
    if (response === undefined) return undefined;
    if (Buffer.isBuffer(response)) return this.#add('local', response);
    const started = performance.now();
    return response.then((message) => {
      this.#forwardSeconds.observe((performance.now() - started) / 1000);
      return this.#add('forward', message);
    });
  }

  #add(source: Source, message: Buffer): Buffer {
    (this.#responses[source].get(message.readUInt8(3) & 15) ?? this.#otherCodes).value++;
    return message;
  }
}
