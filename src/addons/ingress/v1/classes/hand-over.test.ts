import { expect, test } from 'vitest';
import { ingressOf } from '../../../../../test/support/ingress-fixtures.ts';
import type { IngressClass } from '../../../../kube/api/networking/v1.gen.ts';
import { DEFAULT_ANNOTATION, ownClassLookup } from './class.ts';
import {
  decodeHandOver,
  encodeHandOver,
  type HandOver,
  nextStep,
  RETURN_DELAY_MS,
  saveClass,
  standInFor,
} from './hand-over.ts';

const classOf = (name: string, controller: string, annotations = {}) =>
  ({ kind: 'IngressClass', metadata: { name, labels: {}, annotations }, spec: { controller } }) as IngressClass;
const own = classOf('skiff', 'skiff.dev/ingress', { 'ingressclass.kubernetes.io/is-default-class': 'true' });
const imitation = classOf('nginx', 'skiff.dev/ingress-nginx', { 'skiff.dev/allowlist-source-range': '10.0.0.0/8' });
const original = classOf('nginx', 'k8s.io/ingress-nginx');

/** Takes up to `limit` steps, each from the stored record alone, as a new leader would. */
function run(record: HandOver | undefined, start: IngressClass[], limit = 20, now = 0) {
  let classes = start;
  for (let i = 0; i < limit && record; i++) {
    const step = nextStep(decodeHandOver({ data: encodeHandOver(record) }), classes, now);
    if (step?.type === 'record') record = step.handOver;
    else if (step?.type === 'finish') record = undefined;
    else if (step?.type === 'delete') classes = classes.filter((one) => one !== step.ingressClass);
    else if (step) classes = [...classes, { kind: 'IngressClass', ...step.ingressClass } as IngressClass];
  }
  return { record, classes };
}

test.each([1, 2, 3, 20])('the classes return unchanged if the controller is uninstalled after %i steps', (steps) => {
  const requested = { to: 'nginx', state: 'requested', saved: [saveClass(imitation)] } as const;
  expect(run(requested, [own])).toEqual({ record: requested, classes: [own] });
  const { record, classes } = run(requested, [own, original], steps);
  const between = run(
    record,
    classes.filter((one) => one !== original),
  );
  // Helm waits until no class has the name of the chart's.
  expect(between.classes.map(({ metadata }) => metadata.name).sort()).toEqual(['skiff', 'skiff-stand-in']);
  const end = run(between.record, between.classes, 20, RETURN_DELAY_MS);
  expect(end.record).toBeUndefined();
  expect(new Set(end.classes)).toEqual(new Set([own, imitation]));
});

test("a stand-in keeps its class's allowlist and its Ingresses without a class, but is not the default for new ones", () => {
  const annotations = { ...imitation.metadata.annotations, [DEFAULT_ANNOTATION]: 'true' };
  const draft = standInFor(saveClass(classOf('nginx', 'skiff.dev/ingress-nginx', annotations)));
  const standIn = classOf(draft.metadata?.name ?? '', draft.spec?.controller ?? '', draft.metadata?.annotations);
  expect(standIn.metadata.annotations).toMatchObject(imitation.metadata.annotations ?? {});
  expect(standIn.metadata.annotations).not.toHaveProperty([DEFAULT_ANNOTATION]);
  const lookup = ownClassLookup([own, original, standIn]);
  const classes = ['nginx', undefined, 'skiff'].map((ingressClassName) =>
    lookup(ingressOf('web', { ingressClassName })),
  );
  expect(classes).toEqual([standIn, standIn, own]);
});

test('a damaged record is refused', () => {
  expect(() => decodeHandOver({ data: { to: 'nginx', state: 'active' } })).toThrow('damaged');
});
