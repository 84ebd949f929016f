/**
 * On Services that Skiff balances: the node that holds their address, or "" where their addresses are the nodes' own.
 * Nodes read it, see `src/network/load-balancer-ips.ts`.
 */
export const LOAD_BALANCER_NODE_ANNOTATION = 'skiff.dev/load-balancer-node';
