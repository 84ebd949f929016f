import { type ConfigMap, configmaps } from '../../api/core/v1.gen.ts';
import type { InformerFactory } from '../../client/informer.ts';

export const DNS_CONFIG_MAP = 'skiff-dns';

/** Reports the DNS ConfigMap as it changes; undefined once it is deleted. The informer ends with the add-on. */
export function watchDnsConfigMap(informers: InformerFactory, onChange: (map: ConfigMap | undefined) => void): void {
  informers
    .informer(configmaps, { namespace: 'kube-system', fieldSelector: `metadata.name=${DNS_CONFIG_MAP}` })
    .addHandler({ onAdd: onChange, onUpdate: (_, map) => onChange(map), onDelete: () => onChange(undefined) });
}
