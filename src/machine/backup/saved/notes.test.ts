import { expect, test } from 'vitest';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { podsOfMovedTags } from './notes.ts';

const image = {
  names: ['docker.io/library/app:latest', 'docker.io/library/app@sha256:new'],
  blobs: ['sha256:config'],
  loaded: [],
  manifest: { mediaType: '', digest: 'sha256:new', size: 1 },
};

test.each([
  ['app', 'docker.io/library/app@sha256:new', []],
  ['app', 'sha256:config', []],
  ['app', 'sha256:earlier', ['default/web']],
  ['docker.io/library/app:latest', 'docker.io/library/app@sha256:earlier', ['default/web']],
  ['Not An Image', 'sha256:earlier', []],
])('a container of %s that runs %s changes in a copy: %j', (name, imageID, named) => {
  const status = {
    name: 'main',
    image: name,
    imageID,
    ready: true,
    restartCount: 0,
    state: { running: {} },
    lastState: {},
  };
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'default', name: 'web', uid: '', resourceVersion: '', creationTimestamp: '' },
    spec: { nodeName: 'node', containers: [{ name: 'main', image: name, resources: {} }] },
    status: { containerStatuses: [status] },
  };
  expect(podsOfMovedTags([pod], [{ name: 'node', images: [image] }])).toEqual(named);
});
