// Scripts for kind run `docker exec` on every node. Each further node gets a container of its name whose only process
// has entered that node's namespaces, which is where the engine then runs a command.
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Container, DriverCluster } from './container.ts';
import { kindLabels } from './container-spec.ts';

/** The value is the record's ID. */
const LABEL = 'dev.skiff.worker-of';

/** They share the processes of the cluster's container, and so end with it. Returns a warning for each failure. */
export async function addWorkerContainers(cluster: DriverCluster, { id, image }: Container): Promise<string[]> {
  const { engine, record } = cluster;
  await removeWorkerContainers(cluster);
  const workers = [...(await engine.run(['exec', id, 'kind-node', 'workers'])).matchAll(/^(\S+) (\d+) (\S+)$/gm)];
  const results = await Promise.allSettled(
    workers.map(([, name = '', pid, socket]) =>
      engine.run([
        ...['run', '--detach', '--rm', `--name=${name}`, `--label=${LABEL}=${record.id}`],
        ...kindLabels(record, /-control-plane\d+$/.test(name) ? 'control-plane' : 'worker'),
        `--env=CONTAINERD_ADDRESS=${socket}`,
        // `docker cp` would not reach the node, so it must fail.
        ...['--read-only', '--privileged', '--network=none', `--pid=container:${id}`, '--entrypoint=nsenter', image.id],
        ...[`--target=${pid}`, '--mount', '--net', '--uts', 'sleep', 'infinity'],
      ]),
    ),
  );
  return results.flatMap((result) =>
    result.status === 'rejected' ? `"${engine.name} exec" cannot enter a worker: ${messageOf(result.reason)}` : [],
  );
}

export async function removeWorkerContainers({ engine, record }: DriverCluster): Promise<void> {
  if (!record.kindCluster) return;
  const ids = (await engine.run(['ps', '--all', '--quiet', `--filter=label=${LABEL}=${record.id}`])).match(/\w+/g);
  if (ids) await engine.run(['rm', '--force', ...ids]);
}
