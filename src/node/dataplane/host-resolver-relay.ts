// Lets pods with dnsPolicy Default use resolvers on the host's loopback. It is no part of cluster DNS, so that a
// replacement for that has an upstream too.

import type { Clock } from '../../lib/async/clock.ts';
import { isErrno } from '../../lib/errors/errno.ts';
import type { Logger } from '../../lib/log.ts';
import { followResolvConf, type Upstream } from '../../lib/net/resolv-conf.ts';
import { exchangeTcp, exchangeUdp } from './dns-exchange.ts';
import { type Listener, listen, type Responder } from './dns-listener.ts';
import { addressOfPair, offeredSockets, RELAY_PORTS } from './socket-handover.ts';

export interface RelayOptions {
  readonly runDir: string;
  /** Default /etc/resolv.conf. */
  readonly resolvConf?: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface HostResolverRelay extends Pick<Listener, 'address' | 'port'> {
  stop(): Promise<void>;
}

const HEADER = 12;
const QR = 0x80;
const SERVFAIL = 2;
/** For each resolver. */
const ATTEMPT_MS = 2000;
/** Each query in flight holds a socket and its message. */
const MAX_IN_FLIGHT = 500;
const MAX_QUERY_BYTES = 4096;

/** Takes over the sockets that an upgrade offers, or binds the first free one of RELAY_PORTS. */
export async function startHostResolverRelay(address: string, options: RelayOptions): Promise<HostResolverRelay> {
  const { runDir, resolvConf = '/etc/resolv.conf', clock, log } = options;
  let upstreams: readonly Upstream[] = [];
  const responder = relayTo(() => upstreams, clock);
  const offered = () => offeredSockets(runDir, 'host-resolver');
  const open = async (): Promise<Listener> => {
    const inherited = offered();
    try {
      if (inherited && addressOfPair(inherited) === address) return await listen(responder, address, 0, log, inherited);
    } catch (error) {
      log.warn({ err: error }, "cannot take over the sockets for the host's resolvers, opening new ones");
    }
    for (let port = RELAY_PORTS.first; ; port++) {
      try {
        return await listen(responder, address, port, log);
      } catch (error) {
        if (!isErrno(error, 'EADDRINUSE') || port === RELAY_PORTS.last) throw error;
      }
    }
  };
  const following = followResolvConf(resolvConf, clock, (all) => {
    upstreams = all;
  });
  const listener = await open().catch((error: unknown) => {
    following.stop();
    throw error;
  });
  return {
    address,
    port: listener.port,
    stop() {
      following.stop();
      return listener.close(offered());
    },
  };
}

/** Passes messages on unchanged, over the transport that they came by, to the first resolver that responds. */
export function relayTo(upstreams: () => readonly Upstream[], clock: Clock): Responder {
  let inFlight = 0;
  const ask = async (message: Buffer, transport: 'udp' | 'tcp') => {
    const exchange = transport === 'udp' ? exchangeUdp : exchangeTcp;
    const accept = (answer: Buffer) =>
      answer.length >= HEADER && answer.readUInt16BE(0) === message.readUInt16BE(0) ? answer : undefined;
    for (const upstream of upstreams()) {
      const timeout = new AbortController();
      const timer = clock.after(ATTEMPT_MS, () => timeout.abort());
      const answer = await exchange(upstream, message, accept, timeout.signal).catch(() => undefined);
      timer.stop();
      if (answer) return answer;
    }
    return failure(message);
  };
  return {
    respond(message, transport) {
      if (message.length < HEADER || message.readUInt8(2) & QR) return undefined;
      if (inFlight >= MAX_IN_FLIGHT || message.length > MAX_QUERY_BYTES) return failure(message);
      inFlight++;
      return ask(message, transport).finally(() => inFlight--);
    },
  };
}

function failure(query: Buffer): Buffer {
  const response = Buffer.from(query);
  response.writeUInt8(query.readUInt8(2) | QR, 2);
  response.writeUInt8(SERVFAIL, 3);
  return response;
}
