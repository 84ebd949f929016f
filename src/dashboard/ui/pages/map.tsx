import { SearchBox } from '../components/controls.tsx';
import { PageHeader } from '../components/layout.tsx';
import { MapView } from '../components/map-view.tsx';
import { namespaces } from '../data/cluster.ts';
import { param } from '../data/location.ts';

export function MapPage() {
  const search = param('q').trim().toLowerCase();
  return (
    <>
      <PageHeader title="Map" subtitle="How traffic flows from routes to the nodes that serve it.">
        <SearchBox label="Search by name" />
      </PageHeader>
      <MapView namespaces={namespaces.value} filterKey={search} matches={({ name }) => name.includes(search)} />
    </>
  );
}
