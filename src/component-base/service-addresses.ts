import { addressInRange } from '../utils/ip.ts';

/** Well-known Services are single-stack, in the first range of --service-cluster-ip-range. */
const inPrimaryRange = (ranges: string, n: number): string => addressInRange(ranges.split(',')[0] ?? '', n);

export const kubernetesServiceIP = (serviceClusterIpRange: string): string => inPrimaryRange(serviceClusterIpRange, 1);

export const dnsServiceIP = (serviceClusterIpRange: string): string => inPrimaryRange(serviceClusterIpRange, 10);
