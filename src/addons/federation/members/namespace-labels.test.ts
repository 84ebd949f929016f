import { expect, test } from 'vitest';
import { namespaceChanges, namespaceSummary, wantedLabels } from './namespace-labels.ts';

const baseline = { level: 'baseline', version: 'latest' } as const;
const ENFORCE = 'pod-security.kubernetes.io/enforce';
const WARN = 'pod-security.kubernetes.io/warn';

function summary(hubs: Record<string, string>, members: Record<string, string> = {}, annotations = {}) {
  const entry = (manager: string, labels: object) => ({
    manager,
    fieldsV1: { 'f:metadata': { 'f:labels': Object.fromEntries(Object.keys(labels).map((key) => [`f:${key}`, {}])) } },
  });
  const own = wantedLabels(hubs, baseline);
  const managedFields = [entry('skiff-federation', own), entry('kubectl', members)];
  const metadata = {
    name: 'n',
    uid: '',
    resourceVersion: '',
    creationTimestamp: '',
    labels: { ...own, ...members },
    annotations,
    managedFields,
  };
  return namespaceSummary({ apiVersion: 'v1', kind: 'Namespace', metadata });
}
const changes = (current: ReturnType<typeof summary>, labels: Record<string, string>) =>
  namespaceChanges(current, { labels, annotations: {} }, baseline)?.labels;

test('an override can tighten the enforced level, but not loosen it', () => {
  expect(changes(summary({}), { [ENFORCE]: 'privileged' })).toBeUndefined();
  expect(changes(summary({}), { [ENFORCE]: 'restricted' })).toEqual({ [ENFORCE]: 'restricted' });
});

test("a level that the hub stops sending returns to the member's", () => {
  expect(
    changes(summary({}, { [WARN]: 'restricted', [`${WARN}-version`]: 'latest' }), { [WARN]: 'baseline' }),
  ).toBeUndefined();
  const raised = summary(
    { [WARN]: 'restricted', [`${WARN}-version`]: 'latest' },
    {},
    { 'federation.skiff.dev/minimum-warn': 'baseline:latest' },
  );
  expect(changes(raised, {})).toEqual({ [WARN]: 'baseline' });
});

test('no label is removed while the hub does not know the namespace', () => {
  expect(namespaceChanges(summary({ team: 'a' }), undefined, baseline)).toBeUndefined();
  expect(changes(summary({ team: 'a' }), {})).toEqual({ team: null });
});
