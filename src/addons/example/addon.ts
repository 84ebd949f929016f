import type { Addon } from '../../kube/component-base/addon.ts';
import { GROUP } from './api/greeting.ts';

export const example: Addon = {
  name: 'example',
  description: 'Answer Greetings',
  enabledByDefault: false,
  controlPlane: {
    permissions: {
      cluster: [
        { apiGroups: [GROUP], resources: ['greetings'], verbs: ['list', 'watch'] },
        { apiGroups: [GROUP], resources: ['greetings/status'], verbs: ['update'] },
        {
          apiGroups: ['apiextensions.k8s.io'],
          resources: ['customresourcedefinitions'],
          resourceNames: [`greetings.${GROUP}`],
          verbs: ['get', 'create', 'patch'],
        },
      ],
    },
    startOnLeader: async (context) => (await import('./controller.ts')).startGreeter(context),
  },
};
