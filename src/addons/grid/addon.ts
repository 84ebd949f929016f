import type { Addon } from '../../kube/component-base/addon.ts';
import { roleInstallRules } from '../../kube/component-base/role-install-rules.ts';
import { GRID_FILE, GROUP, IDLE_PRIORITY, SETTINGS_CONFIG_MAP, TLS_SECRET } from './api/names.ts';
import { userRoles } from './api/roles.ts';

const apply = ['create', 'patch'];
const read = ['get', 'list', 'watch'];

export const grid: Addon = {
  name: 'grid',
  description: "Run batches on volunteers' machines with the BOINC client",
  enabledByDefault: false,
  data: {
    directory: 'grid',
    files: GRID_FILE,
    backup: {
      format: 2,
      title: "the grid's files",
      describe(files) {
        const batches = files.filter((name) => name.endsWith('.journal')).length;
        return `the grid's accounts and ${batches} batch${batches === 1 ? '' : 'es'}`;
      },
      // A journal comes before its data file, so the copy of the data holds all that the copy of the journal refers to.
      order: (sorted) => sorted.toReversed(),
      carryOver: async (replaced, restored) =>
        (await import('./storage/later-credentials.ts')).keepLaterCredentials(replaced, restored),
      needsEmbeddedStore: true,
    },
  },
  controlPlane: {
    permissions: {
      cluster: [
        { apiGroups: [GROUP], resources: ['batches/status'], verbs: ['update'] },
        {
          apiGroups: ['apiextensions.k8s.io'],
          resources: ['customresourcedefinitions'],
          resourceNames: [`batches.${GROUP}`],
          verbs: ['get', ...apply],
        },
        {
          apiGroups: ['scheduling.k8s.io'],
          resources: ['priorityclasses'],
          resourceNames: [IDLE_PRIORITY],
          verbs: apply,
        },
        ...roleInstallRules(userRoles),
      ],
      kubeSystem: [
        { apiGroups: [''], resources: ['configmaps'], resourceNames: [SETTINGS_CONFIG_MAP], verbs: read },
        { apiGroups: [''], resources: ['secrets'], resourceNames: [TLS_SECRET], verbs: read },
      ],
    },
    startOnLeader: async (context) => (await import('./start.ts')).startGrid(context),
  },
};
