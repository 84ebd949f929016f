import { readBounded } from '../../../lib/fs/text-file.ts';

/** PEM files. They are read for every connection, so renewed certificates need no restart. */
export interface EtcdTls {
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

interface Endpoint {
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** Absent for plain HTTP. */
  readonly pem?: Readonly<Record<'ca' | 'cert' | 'key', Buffer | undefined>>;
}

/** What one connection to the member at `url` needs. */
export function readEndpoint({ protocol, hostname, port }: URL, { caFile, certFile, keyFile }: EtcdTls): Endpoint {
  const host = hostname.replace(/^\[|\]$/g, '');
  if (protocol === 'http:') return { host, port: Number(port || 80) };
  const read = (file: string | undefined) => (file ? Buffer.from(readBounded(file)) : undefined);
  return { host, port: Number(port || 443), pem: { ca: read(caFile), cert: read(certFile), key: read(keyFile) } };
}
