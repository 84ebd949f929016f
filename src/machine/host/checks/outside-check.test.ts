import { expect, test } from 'vitest';
import { formatStatus } from './checks.ts';
import { judgeOutside } from './outside-check.ts';

test.each([
  ['', 'ETIMEOUT', 'ETIMEOUT', /^✓.*pods get answers/],
  ['ESERVFAIL', 'ETIMEOUT', '', /^✓.*offline/],
  ['ETIMEOUT', '', '', /^✓.*pods get answers/],
  ['ETIMEOUT', '', 'ESERVFAIL', /^✗.*its pods do not \(ESERVFAIL\)/],
  ['EREFUSED', '', 'EREFUSED', /^!.*its pods do not/],
])('"%s" in a pod, "%s" on the host, and then "%s" in a pod', async (first, host, second, line) => {
  const check = await judgeOutside(first, { onHost: async () => host, fromPod: async () => second });
  expect(formatStatus({ checks: [check] })).toMatch(line);
});
