import {
  BACKUP_STATUS,
  backupProblem,
  backupStatusesIn,
  describeBackups,
} from '../../../../kube/api/contracts/backup-status.ts';
import { configmaps } from '../../../../kube/api/core/v1.gen.ts';
import { Notice } from '../../../../kube/dashboard-kit/ui/components/states.tsx';
import { now } from '../../../../kube/dashboard-kit/ui/data/cluster.ts';
import { fieldIs, useObjects } from '../../../../kube/dashboard-kit/ui/data/use-watch.ts';

interface Schedule {
  readonly name: string;
  readonly text: string;
  readonly problem: string | undefined;
}

/** Empty for a user who may not read the record. */
export function useBackups(): Schedule[] {
  const { namespace, name: mapName } = BACKUP_STATUS;
  const [map] = useObjects(configmaps, { namespace, fieldSelector: fieldIs('metadata.name', mapName) }).items;
  return [...backupStatusesIn(map)].map(([name, status]) => ({
    name,
    text: describeBackups(name, status, now.value),
    problem: backupProblem(status, now.value),
  }));
}

export function BackupNotices({ schedules }: { readonly schedules: readonly Schedule[] }) {
  return (
    <>
      {schedules.map(({ name, text, problem }) => (
        <Notice key={name} tone={problem ? 'warning' : 'neutral'}>
          Backups {text}.
        </Notice>
      ))}
    </>
  );
}
