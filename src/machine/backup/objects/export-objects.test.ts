import { expect, test } from 'vitest';
import { replace } from '../../../../test/support/fake-host.ts';
import { memoryCluster } from '../../../../test/support/served-cluster.ts';
import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import { NoResponseError, ResponseTooLargeError } from '../../../kube/client/no-response-error.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { exportObjects } from './export-objects.ts';

const verbs = ['list', 'create'];
const documents: Record<string, object> = {
  '/apis': {
    groups: [
      {
        preferredVersion: { groupVersion: 'g/v2' },
        versions: ['g/v1', 'g/v2', 'g/v3'].map((groupVersion) => ({ groupVersion })),
      },
    ],
  },
  '/api/v1': {
    resources: [
      { name: 'pods', namespaced: true },
      { name: 'pods/log' },
      { name: 'events' },
      { name: 'reviews', verbs: ['create'] },
      { name: 'metrics', verbs: ['list'] },
    ].map((one) => ({ kind: 'Pod', verbs, ...one })),
  },
  '/apis/g/v1': { resources: [{ name: 'things', kind: 'Thing', verbs }] },
  '/apis/g/v2': { resources: [{ name: 'things', kind: 'Thing', verbs }] },
};

/** The first lists end with these errors or tokens. Returns what was asked, exported and warned of. */
async function exportWith(...answers: (Error | string)[]) {
  const [{ client }, lines] = [await memoryCluster(), [] as string[]];
  replace(client, 'raw', async (path: string) => documents[path] ?? Promise.reject(new Error('down')));
  replace(client, 'resource', () => ({
    async list(namespace: string, options: { limit: number; continue?: string }) {
      lines.push([namespace, options.limit, options.continue].join(' ').trim());
      const answer = answers.shift();
      return isError(answer) ? Promise.reject(answer) : { items: [{}], metadata: { continue: answer } };
    },
  }));
  for await (const { apiVersion, kind } of exportObjects(client, {
    namespaces: ['n', 'n'],
    warn: (text) => lines.push(text),
  }))
    lines.push(`${apiVersion} ${kind}`);
  expect([lines.shift(), ...lines.splice(-2)]).toEqual([
    'the kinds of g/v3 cannot be listed: down',
    '250',
    'g/v2 Thing',
  ]);
  return lines;
}

test('each kind is exported once, page by page, and one that fails is a warning', async () => {
  expect(await exportWith('next')).toEqual(['n 250', 'v1 Pod', 'n 250 next', 'v1 Pod']);
  expect(await exportWith(new Error('no'))).toEqual(['n 250', 'pods in n cannot be listed: no']);
});

test('a list goes on after a compaction, and with smaller pages', async () => {
  const expired = new ApiError({
    ...errors.badRequest('old').status,
    reason: 'Expired',
    metadata: { continue: 'new' },
  });
  expect(await exportWith(expired, expired)).toEqual(['n 250', 'n 250 new', 'pods in n cannot be listed: old']);
  const large = new NoResponseError('large', { cause: new ResponseTooLargeError() });
  expect(await exportWith(large, large, large)).toEqual(['n 250', 'n 32', 'n 4', 'n 1', 'v1 Pod']);
  for (const fatal of [Array(4).fill(large), [new NoResponseError('down')], [errors.unauthorized()]])
    await expect(exportWith(...fatal)).rejects.toBe(fatal[0]);
});
