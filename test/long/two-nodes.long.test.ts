import { describe } from 'vitest';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { shareCluster } from '../support/hosts/shared-cluster.ts';
import { unmet } from '../support/needs.ts';
import { composeDockerSuite } from './compose-docker.suite.ts';
import { dashboardPagesSuite } from './dashboard-pages.suite.ts';
import { ingressSuite } from './ingress.suite.ts';
import { planSuite } from './plan.suite.ts';

describe.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoProgram('chromium', 'haproxy')))('on two nodes', () => {
  const borrow = shareCluster('two-nodes', '--nodes=2');
  describe("the dashboard's pages", () => dashboardPagesSuite(borrow));
  describe("Docker's behaviour in Compose projects", () => composeDockerSuite(borrow));
  describe('Ingress on two nodes', () => ingressSuite(borrow));
  describe('skiff plan on a cluster with the add-ons', () => planSuite(borrow));
});
