import { expect, test } from 'vitest';
import { Histogram, labelText, Values } from './metrics.ts';

const lines = (family: { render(lines: string[]): void }): string[] => {
  const all: string[] = [];
  family.render(all);
  return all;
};

test('renders counters with escaped label values', () => {
  const values = new Values('counter', 'things_total', 'Things.');
  expect(lines(values)).toEqual([]);
  values.add(labelText({ a: 'x"y\n', b: 1 }));
  values.add('', 2);
  expect(lines(values)).toEqual([
    '# HELP things_total Things.',
    '# TYPE things_total counter',
    'things_total{a="x\\"y\\n",b="1"} 1',
    'things_total 2',
  ]);
});

test('histogram buckets are cumulative', () => {
  const histogram = new Histogram('t_seconds', 'Times.', [1, 2]);
  for (const value of [0.5, 1, 1.5, 7]) histogram.observe('k="v"', value);
  expect(lines(histogram).slice(2)).toEqual([
    't_seconds_bucket{k="v",le="1"} 2',
    't_seconds_bucket{k="v",le="2"} 3',
    't_seconds_bucket{k="v",le="+Inf"} 4',
    't_seconds_sum{k="v"} 10',
    't_seconds_count{k="v"} 4',
  ]);
});

test('series beyond the limit are added up in one that says so', () => {
  const values = new Values('counter', 'c', 'C.');
  for (let i = 0; i < 10_005; i++) values.add(`i="${i}"`);
  expect(lines(values).slice(10_001)).toEqual(['c{i="9999"} 1', 'c{overflow="true"} 5']);
});

test('series of deleted things go, also if nobody scrapes', () => {
  const kept = 'a",name="\\n\n';
  const values = new Values('counter', 'c', 'C.', ({ name }) => name === kept);
  for (const name of [kept, ...Array(100).keys()]) values.add(labelText({ name }));
  expect(values.of('name="0"').value).toBe(0);
  expect(lines(values).slice(2)).toEqual([`c{${labelText({ name: kept })}} 1`]);
});
