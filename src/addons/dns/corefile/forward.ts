import { parseNameserver } from '../rules/config.ts';
import type { Forward } from '../rules/server-block.ts';
import { type Context, parseZones, unsupported } from './context.ts';
import type { Directive } from './syntax.ts';

const MAX_SERVERS = 15;
/** How Skiff forwards anyway. */
const BUILT_IN = ['prefer_udp', 'policy sequential', 'max_concurrent 1000'];
const TUNING = ['policy', 'max_concurrent', 'max_fails', 'health_check', 'expire', 'failfast_all_unhealthy_upstreams'];

/** forward FROM TO... */
export function parseForward(directive: Directive, context: Context): Forward[] {
  const [, from = '', ...servers] = directive.words;
  const zones = parseZones([from], [], context.budget);
  const to = parseServers(servers, context);
  if (to === 'self' && context.zones.includes(''))
    throw new Error('that address is cluster DNS itself, so queries would go round in a loop');
  const except: string[] = [];
  let isTcp = false;
  context.eachOption(directive, (name, args, option) => {
    if (name === 'except') except.push(...parseZones(args, [], context.budget));
    else if (name === 'force_tcp' && to === 'default')
      context.ignore(option, "the node's resolvers are asked over UDP first");
    else if (name === 'force_tcp') isTcp = true;
    else if (BUILT_IN.includes(option.words.join(' '))) return;
    else if (TUNING.includes(name)) context.ignore(option, 'Skiff tries the servers in order, with limits of its own');
    else throw unsupported();
  });
  return zones.map((zone) => ({ zone, except, to, isTcp }));
}

function parseServers(servers: readonly string[], { serviceIP }: Context): Forward['to'] {
  if (servers.length === 0 || servers.length > MAX_SERVERS)
    throw new Error(`expected a zone and 1 to ${MAX_SERVERS} servers`);
  if (servers.join(' ') === '/etc/resolv.conf') return 'default';
  const upstreams = servers.map((text) => {
    if (/^(?!dns:)\w+:\/\//.test(text)) throw new Error('Skiff forwards only over plain UDP and TCP');
    return parseNameserver(text.replace(/^dns:\/\//, ''));
  });
  // In a CoreDNS pod, loopback is CoreDNS itself. Here it would be the node.
  const isLoopback = (address: string) => address === '::1' || address.startsWith('127.');
  const inPod = upstreams.filter(({ address }) => address === serviceIP || isLoopback(address));
  if (inPod.length === 0) return upstreams;
  if (inPod.length === upstreams.length && inPod.every(({ port }) => port === 53)) return 'self';
  throw new Error('loopback and the address of kube-dns mean cluster DNS itself: use them alone, with port 53');
}
