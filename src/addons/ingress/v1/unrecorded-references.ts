import { type HttpListener, refKey } from '../model/model.ts';
import type { BindingRecord } from './bindings.ts';
import type { Report } from './hidden-paths.ts';
import { OWNERS } from './host-owners.ts';
import { closeRule, mapRules } from './listener-rules.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

const message = `The Ingress answers 503: its namespace has no room left in the ConfigMap ${OWNERS.namespace}/${OWNERS.name} to record which namespace NAMESPACE-NAME@kubernetescrd means. Write NAMESPACE/NAME@kubernetescrd, which needs no record.`;

/** Binds the references to Traefik's objects, and closes the Ingresses in which another namespace could replace one unnoticed. */
export function closeUnrecorded(
  listeners: readonly HttpListener[],
  ingresses: readonly TranslatedIngress[],
  record: BindingRecord,
  report: Report,
): readonly HttpListener[] {
  const closed = new Set<string>();
  for (const { source, bindings = [] } of ingresses) {
    if (bindings.every(([key, found]) => record.bind(key, found, source.namespace) !== undefined)) continue;
    closed.add(refKey(source));
    report(source, { reason: 'InvalidRule', message });
  }
  if (closed.size === 0) return listeners;
  return mapRules(listeners, (rule) => (closed.has(refKey(rule.source)) ? closeRule(rule, message) : rule));
}
