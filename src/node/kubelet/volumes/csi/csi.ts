import type { Node } from '../../../../kube/api/core/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import type { Informer } from '../../../../kube/client/informer.ts';
import { createEventRecorder } from '../../../../kube/client/recorder.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import type { Logger } from '../../../../lib/log.ts';
import type { PluginWatcher } from '../../plugins/watcher.ts';
import { corruptionReporter } from '../../util/corrupted-checkpoint.ts';
import type { Mounter } from '../util/mounter.ts';
import { Attachments } from './attachment.ts';
import { CsiPaths } from './paths.ts';
import { VolumeRecords } from './records.ts';
import { Drivers, type DriversOptions } from './registration.ts';
import { CsiVolumes } from './volumes.ts';

export interface CsiOptions {
  /** Uses the node's credentials. */
  readonly client: Client;
  readonly nodes: Informer<Node>;
  readonly nodeName: string;
  readonly builtIn?: DriversOptions['builtIn'];
  /** The kubelet's directory. */
  readonly rootDir: string;
  readonly plugins: Pick<PluginWatcher, 'handle'>;
  readonly mounter: Pick<Mounter, 'mountsBelow'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Starts CSI driver registration and volume handling. */
export async function startCsi(options: CsiOptions): Promise<{ readonly volumes: CsiVolumes; stop(): Promise<void> }> {
  const { client, clock, log, nodeName, nodes, plugins, rootDir } = options;
  const paths = new CsiPaths(rootDir);
  const recorder = createEventRecorder({ client, component: 'kubelet', host: nodeName, clock, log });
  const records = new VolumeRecords(paths, corruptionReporter(recorder, nodeName));
  const unstaging = await records.unstaging();
  const inUse = [...(await records.all()), ...unstaging].filter(({ attachmentID }) => attachmentID);
  const attachments = new Attachments({ client, nodes, nodeName, clock, inUse });
  const drivers = new Drivers({ client, nodes, nodeName, builtIn: options.builtIn, clock, log });
  plugins.handle('CSIPlugin', (plugin) => drivers.register(plugin));
  const repair = (seen: Node) =>
    void attachments.repair(seen).catch((error: unknown) => log.warn({ err: error }, 'cannot update volumesInUse'));
  const removeHandler = nodes.addHandler({ onAdd: repair, onUpdate: (_, seen) => repair(seen) });
  const volumes = new CsiVolumes({ ...options, drivers, attachments, paths, records, recorder, unstaging });
  return {
    volumes,
    async stop() {
      volumes.stop();
      removeHandler();
      await drivers.stop();
      await recorder.stop();
    },
  };
}
