import { ingresses } from '../../kube/api/networking/v1.gen.ts';
import type { AddonCli } from '../../kube/component-base/addon-cli.ts';
import { defineIngress } from './commands/command.ts';
import { defineExplainRoute } from './explain/command.ts';
import { sources } from './sources.ts';

export const cli: AddonCli = {
  commands: [
    { path: 'ingress', define: defineIngress },
    { path: 'explain route', define: (command, host) => defineExplainRoute(command, host, sources) },
  ],
  declarations: {
    ingress: {
      cluster: 'api',
      prints: 'progress',
      examples: [
        'skiff ingress check --context production',
        'skiff ingress serve nginx',
        'skiff ingress hand-over traefik',
        'skiff ingress check manifests/',
        'helm template shop ./chart | skiff ingress check - --fail-on refused',
        'skiff ingress serve traefik --default',
        'skiff ingress serve public --like nginx',
        'skiff ingress serve nginx-internal --allow-from 10.0.0.0/8',
      ],
    },
    'ingress check': {
      prints: 'result',
      readsOnly: true,
      isOffline: ({ flags, operands }) => operands.length > 0 || flags.filename !== undefined,
      notes: ['Exits with 1 if an Ingress differs or is refused. With files, no cluster is needed.'],
    },
    'ingress hand-over': {
      notes: [
        'The other controller gets the class skiff with its Ingresses, and Skiff frees ports 80 and 443. Run this before you install Traefik or ingress-nginx: Skiff serves the Ingresses until that is ready. Uninstalling the controller, or "skiff ingress serve skiff", undoes it.',
      ],
    },
    'explain route': {
      examples: [
        'skiff explain route http://web.localhost/api',
        "skiff explain route https://shop.example.com/cart -X POST -H 'X-Version: 2'",
      ],
    },
  },
  checkStatus: async (client) => (await import('./explain/health.ts')).checkStatus(client),
  diagnostics: [ingresses],
  dashboard: {
    ui: new URL('./ui/index.ts', import.meta.url),
    routes: {
      'explain/route': async (call) => (await import('./explain/dashboard-route.ts')).explainHttpRoute(call, sources),
    },
  },
};
