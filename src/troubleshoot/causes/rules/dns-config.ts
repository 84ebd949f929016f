import { DNS_STATUS_CONFIG_MAP, dnsProblemsIn } from '../../../kube/api/contracts/dns-status.ts';
import { type ConfigMap, configmaps } from '../../../kube/api/core/v1.gen.ts';
import { refOf } from '../../../kube/api/machinery/object-ref.ts';
import type { Cause } from '../model/cause.ts';
import type { Cluster } from '../model/cluster.ts';

/** What cluster DNS has reported about a ConfigMap, as one cause for each line. */
export function dnsConfigCauses(map: ConfigMap, cluster: Cluster): Cause[] {
  const { namespace, name } = map.metadata;
  if (namespace !== 'kube-system') return [];
  const problems = dnsProblemsIn(cluster.get(configmaps, namespace, DNS_STATUS_CONFIG_MAP)).get(name) ?? [];
  const fix =
    name === 'skiff-dns' || name === 'coredns-custom'
      ? `Correct or remove the line with "kubectl edit -n kube-system configmap ${name}". For all of CoreDNS's plugins, disable the dns add-on and install CoreDNS.`
      : 'Move your changes into the ConfigMap skiff-dns or coredns-custom, and then delete this one.';
  return problems.map((problem) => ({
    reason: 'DNSConfigurationIgnored',
    layer: 'orchestration',
    severity: 'warning',
    subject: refOf(map),
    cause: `Cluster DNS reports: ${problem}.`,
    fix: { text: fix },
  }));
}
