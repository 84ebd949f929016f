import type { Hostname, HttpListener, HttpRule } from '../model/model.ts';

export function* rulesOf(listeners: readonly HttpListener[]): Generator<HttpRule> {
  for (const { virtualHosts } of listeners)
    for (const { rules, lastRules = [] } of virtualHosts) {
      yield* rules;
      yield* lastRules;
    }
}

export function mapRules(
  listeners: readonly HttpListener[],
  change: (rule: HttpRule, hostname: Hostname | undefined) => HttpRule,
): readonly HttpListener[] {
  return listeners.map((listener) => ({
    ...listener,
    virtualHosts: listener.virtualHosts.map((host) => ({
      ...host,
      rules: host.rules.map((rule) => change(rule, host.hostname)),
      lastRules: host.lastRules?.map((rule) => change(rule, host.hostname)),
    })),
  }));
}

export const closeRule = ({ source, match }: HttpRule, reason: string): HttpRule => ({
  source,
  match,
  filters: [{ type: 'Respond', status: 503, reason }],
  backends: [],
});

export const hasClosedRule = (listeners: readonly HttpListener[]): boolean =>
  rulesOf(listeners).some(({ filters }) => filters?.some((one) => one.type === 'Respond' && one.status === 503));
