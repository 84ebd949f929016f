import type { Known } from './rule.ts';

export const inLaterVersions: readonly Known[] = [
  {
    since: 37,
    reason: 'Both servers drop a field whose feature gate is off, and only Skiff warns of it.',
    request: /^(POST|PUT|PATCH) /,
    facts: [[/^warning \S+: dropped, because Skiff does not support the feature gate \w+ in /, undefined, 'sent']],
  },
  {
    since: 37,
    reason: "Skiff sets a rule's timeAdded after it tracks the fields of a write, so the writer does not own it.",
    request: /^(POST|PUT|PATCH) \S+\/devicetaintrules/,
    when: ({ request }) => !/"timeAdded":"(?!0001)/.test(JSON.stringify(request.body)),
    facts: [[/^managedFields \S+\/Update \.spec\.taint\.timeAdded$/, 'resource.k8s.io/v1', undefined]],
  },
];
