import { describe } from 'vitest';
import { whyNoContainers, whyNoKubectl } from '../support/hosts/requirements.ts';
import { shareCluster } from '../support/hosts/shared-cluster.ts';
import { unmet } from '../support/needs.ts';
import { networkPolicySuite } from './network-policy.suite.ts';
import { streamsSuite } from './streams.suite.ts';
import { volumesSuite } from './volumes.suite.ts';
import { workloadsSuite } from './workloads.suite.ts';

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl()))('a cluster made with skiff up', () => {
  const borrow = shareCluster('cluster');
  describe('workloads', () => workloadsSuite(borrow));
  describe('kubectl and the pods of a real node', () => streamsSuite(borrow));
  describe('storage', () => volumesSuite(borrow));
  // Its last test stops the cluster.
  describe('NetworkPolicy', () => networkPolicySuite(borrow));
});
