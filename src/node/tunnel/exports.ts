// What other components may import from node/tunnel.
export { startTunnelAgent } from './agent.ts';
export { dialTunnel } from './dial.ts';
export type { TunnelLiveness } from './liveness.ts';
export { Multiplexer, type OnOpen } from './multiplexer.ts';
export { serveDials } from './serve-dials.ts';
export { TunnelServer } from './server.ts';
