import { type ConfigMap, configmaps } from '../../kube/api/core/v1.gen.ts';
import type { Informer, InformerFactory } from '../../kube/client/informer.ts';

export const DNS_CONFIG_MAP = 'skiff-dns';
export const CUSTOM_CONFIG_MAP = 'coredns-custom';
/** Those of CoreDNS and kube-dns, which guides tell users to edit. */
export const FOREIGN_CONFIG_MAPS = ['coredns', 'kube-dns'];

/** Reports a ConfigMap of kube-system as it changes; undefined once it is deleted. The informer ends with the add-on. */
export function watchConfigMap(
  informers: InformerFactory,
  name: string,
  onChange: (map: ConfigMap | undefined) => void,
): Informer<ConfigMap> {
  const fieldSelector = `metadata.name=${name}`;
  const informer = informers.informer(configmaps, { namespace: 'kube-system', fieldSelector });
  informer.addHandler({ onAdd: onChange, onUpdate: (_, map) => onChange(map), onDelete: () => onChange(undefined) });
  return informer;
}
