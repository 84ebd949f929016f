// What other components may import from node/network-policy.
export { POLICY_CONDITION, policyFailureOf } from './condition.ts';
export { dnsCacheAddresses } from './dns-cache.ts';
export { clusterDnsParty, DNS_NAMESPACE, type Party, podIdentity } from './endpoint.ts';
export { Enforcer } from './enforcer.ts';
export { DIRECTIONS, type Direction, type Policy, parsePolicy } from './policy.ts';
export { removePolicyTable } from './table-writer.ts';
export type { HostName } from './traffic/hosts.ts';
export { parseQuery, type TrafficQuery } from './traffic/query.ts';
export { explainTraffic, type PathReport, type SideReport, type TrafficReport } from './traffic/report.ts';
export { evaluate, type PolicyVerdict } from './verdict.ts';

export const loadNetworkPolicyQuery = () => import('./traffic/query.ts');
