import { describe } from 'vitest';
import { whyNoContainers, whyNoHelm, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { shareCluster } from '../support/hosts/shared-cluster.ts';
import { unmet } from '../support/needs.ts';
import { badInputSuite } from './bad-input.suite.ts';
import { clientNodeSuite } from './client-node.suite.ts';
import { composeWatchSuite } from './compose-watch.suite.ts';
import { dashboardActionsSuite } from './dashboard-actions.suite.ts';
import { dashboardTourSuite } from './dashboard-tour.suite.ts';
import { helmSuite } from './helm.suite.ts';
import { ingressFeaturesSuite } from './ingress-features.suite.ts';
import { kubectlSuite } from './kubectl.suite.ts';
import { podResizeSuite } from './pod-resize.suite.ts';
import { scalingSuite } from './scaling.suite.ts';
import { slowStreamsSuite } from './slow-streams.suite.ts';

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoHelm(), whyNoProgram('buildah', 'chromium', 'haproxy')))(
  'on one node',
  () => {
    const borrow = shareCluster('one-node');
    describe('skiff dashboard in Chromium', () => dashboardTourSuite(borrow));
    describe('metrics and autoscaling', () => scalingSuite(borrow));
    describe('kubectl', () => kubectlSuite(borrow));
    describe('helm', () => helmSuite(borrow));
    describe('@kubernetes/client-node', () => clientNodeSuite(borrow));
    describe('bad input', () => badInputSuite(borrow));
    describe('[sig-node] Pod InPlace Resize Container', () => podResizeSuite(borrow));
    describe('streams with a slow end', () => slowStreamsSuite(borrow));
    describe('skiff compose watch', () => composeWatchSuite(borrow));
    describe('actions of the dashboard in Chromium', () => dashboardActionsSuite(borrow));
    describe("ingress-nginx's annotations on a cluster", () => ingressFeaturesSuite(borrow));
  },
);
