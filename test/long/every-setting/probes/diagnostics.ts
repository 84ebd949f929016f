import type { diagnosticSettings } from '../../../../src/machine/config/server/diagnostics.ts';
import { sampledBy, startCollector } from '../../../support/otlp-collector.ts';
import type { Cluster } from '../cluster.ts';
import type { ProbesOf } from '../probe.ts';
import { happens } from '../tools.ts';

const endpointOf = (cluster: Cluster) => `unix://${cluster.path('otlp.sock')}`;

export const diagnostics: ProbesOf<typeof diagnosticSettings> = {
  profiling: {
    value: 'false',
    isEffective: async (cluster) => (await cluster.send('/debug/pprof/')).code === 404,
  },
  'tracing-config-file': {
    value: 'tracing.json',
    prepare: (cluster) =>
      cluster.write('tracing.json', {
        apiVersion: 'apiserver.config.k8s.io/v1',
        kind: 'TracingConfiguration',
        endpoint: endpointOf(cluster),
      }),
    async isEffective(cluster) {
      using collector = await startCollector(endpointOf(cluster));
      await cluster.send('/version', { headers: sampledBy('ab'.repeat(16)) });
      // Spans are sent every five seconds.
      return await happens(() => collector.spans.length > 0, 10_000);
    },
  },
};
