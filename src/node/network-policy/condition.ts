import type { Node } from '../../kube/api/core/v1.gen.ts';
import { conditionMessage } from '../../kube/client/node-condition.ts';

/** A Node has this condition only while its rules do not match the policies. */
export const POLICY_CONDITION = { type: 'NetworkPolicyUnavailable', reason: 'SyncFailed' };

export const policyFailureOf = (status: Pick<Node['status'], 'conditions'>): string | undefined =>
  conditionMessage(status, POLICY_CONDITION.type);
