import * as http from 'node:http';
import * as https from 'node:https';
import type { Duplex } from 'node:stream';
import { joinHostPort } from '../ip.ts';
import { proxyVariables } from './current.ts';
import { defaultTrust } from './trust.ts';
import { connectToProxy, isSocks, loginHeaders, ProxyTunnel } from './tunnel.ts';
import { proxyFor } from './variables.ts';

declare module 'http' {
  interface Agent {
    /** A request calls it before it writes its headers. */
    addRequest(request: http.ClientRequest, options: Options): void;
  }
}

interface Options extends https.RequestOptions {
  readonly proxy?: URL | undefined;
  /** The proxy gets the request itself, since most allow tunnels only to port 443. */
  readonly isForwarded?: boolean;
  readonly socket?: Duplex;
}

/**
 * An agent for servers outside the cluster, by default with this process's proxy and CAs. Node's own support for proxies
 * lacks SOCKS and ranges in NO_PROXY, and quotes passwords in its errors.
 */
export function proxyAgent(
  protocol: string,
  agentOptions: https.AgentOptions = {},
  choose = (url: URL): URL | undefined => proxyFor(url, proxyVariables()),
): https.Agent {
  const isTls = protocol === 'https:';
  const Base: typeof http.Agent = isTls ? https.Agent : http.Agent;
  class ProxyAgent extends Base {
    declare options: https.AgentOptions;

    override addRequest(request: http.ClientRequest, options: Options): void {
      const url = new URL(`${protocol}//${joinHostPort(options.host ?? '', options.port ?? '')}`);
      const proxy = choose(url);
      const isForwarded = proxy && !isTls && !isSocks(proxy) && !request.hasHeader('upgrade');
      if (isForwarded) {
        request.path = url.origin + request.path;
        request.setHeaders(new Map(Object.entries(loginHeaders(proxy))));
      }
      super.addRequest(request, { ...options, proxy, isForwarded });
    }

    override getName(options: Options = {}): string {
      return `${super.getName(options)}:${options.isForwarded ?? ''}`;
    }

    override createConnection(given: Options): Duplex | null | undefined {
      const { proxy, host, port } = given;
      const options = isTls ? { ...given, ...defaultTrust(given) } : given;
      if (!proxy) return super.createConnection(options);
      if (given.isForwarded) return connectToProxy(proxy);
      const socket = new ProxyTunnel(proxy, host ?? '', Number(port), given);
      if (!isTls) return socket;
      const tunnelled: Options = { ...options, socket };
      const secure = super.createConnection(tunnelled);
      // An idle connection must not keep the process alive, and TLS passes these calls only to a real socket.
      return secure && Object.assign(secure, { ref: () => socket.ref(), unref: () => socket.unref() });
    }
  }
  return new ProxyAgent(agentOptions);
}
