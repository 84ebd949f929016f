// Reports where Ingresses affect each other in ingress-nginx or Traefik, but not in Skiff. `skiff ingress check` relies on it.
import type { Certificate, Hostname } from '../model/model.ts';
import { nginxDifferences } from './differences-nginx-hosts.ts';
import { sharedServiceDifferences } from './differences-nginx-services.ts';
import { traefikDifferences } from './differences-traefik.ts';
import type { Report } from './hidden-paths.ts';
import type { HostEntries, HostUse } from './host-rules.ts';
import { type Difference, type HostView, nameOf } from './host-view.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

interface Input {
  readonly ingresses: readonly TranslatedIngress[];
  readonly uses: ReadonlyMap<Hostname | undefined, HostUse>;
  readonly hosts: readonly (HostEntries & { readonly hostname: Hostname | undefined })[];
  readonly certificates: readonly Certificate[];
}

export function reportDifferences({ ingresses, uses, hosts, certificates }: Input, report: Report): void {
  if (ingresses.every(({ dialect = 'skiff' }) => dialect === 'skiff')) return;
  const viewsOf = (wanted: TranslatedIngress['dialect']) =>
    hosts.flatMap(({ hostname, first, last }): HostView[] => {
      const own = uses.get(hostname)?.ingresses.filter(({ dialect }) => dialect === wanted) ?? [];
      if (own.length === 0) return [];
      return [
        {
          hostname,
          title: hostname?.replace('?', '*') ?? 'every host',
          ingresses: own,
          entries: [...first, ...last],
          offered: uses.get(hostname)?.entries ?? [],
        },
      ];
    });
  const [nginx, traefik] = [viewsOf('nginx'), viewsOf('traefik')];
  const all = [
    mixedControllers(traefik, uses),
    nginxDifferences(nginx),
    sharedServiceDifferences(ingresses.filter(({ dialect }) => dialect === 'nginx')),
    traefikDifferences(traefik, certificates),
  ];
  for (const some of all) for (const [source, message] of some) report(source, { reason: 'HostDiffers', message });
}

function* mixedControllers(traefik: readonly HostView[], uses: Input['uses']): Iterable<Difference> {
  for (const { hostname, title, ingresses } of traefik) {
    const other = uses.get(hostname)?.ingresses.find(({ dialect }) => dialect === 'nginx');
    if (!other) continue;
    for (const { source } of ingresses)
      yield [
        source,
        `Ingress ${nameOf(other.source)} has ${title} in a class for ingress-nginx. Two controllers serve only their own paths, but Skiff serves both classes' paths on one address.`,
      ];
  }
}
