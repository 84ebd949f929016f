import type { Known } from './rule.ts';

export const inLaterVersions: readonly Known[] = [
  {
    since: 37,
    reason: 'Both servers drop a field whose feature gate is off, and only Skiff warns of it.',
    request: /^(POST|PUT|PATCH) /,
    facts: [[/^warning \S+: dropped, because Skiff does not support the feature gate \w+ in /, undefined, 'sent']],
  },
];
