import type { Clock } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import { CriClient } from '../cri/client.ts';
import { rpcMessage } from '../grpc.ts';
import { ensurePauseImage } from '../images/load.ts';
import { snapshotterFor } from './config.ts';
import { startContainerd } from './containerd.ts';

/** The socket of a running CRI runtime, or what is needed to start containerd. */
export type RuntimeOptions =
  | { readonly socket: string }
  | {
      /** DATA_DIR/containerd */
      readonly dataDir: string;
      /** For sockets: /run/skiff/... */
      readonly runDir: string;
      readonly cniBinDir: string;
      readonly cniConfDir: string;
    };

const RETRY = 1_000;

/** Starts or finds the container runtime and waits until it can run pods. */
export async function connectRuntime(options: RuntimeOptions, clock: Clock, log: Logger) {
  const containerd = 'dataDir' in options ? await startContainerd({ ...options, clock, log }) : undefined;
  const socket = 'socket' in options ? options.socket : (containerd?.socket ?? '');
  const cri = new CriClient(socket);
  const version = await criReady(cri, clock);
  if ('dataDir' in options) await ensurePauseImage(cri, { socket, dataDir: options.dataDir });
  const snapshotter = 'dataDir' in options ? snapshotterFor(options.dataDir) : 'overlayfs';
  return { containerd, socket, cri, version, snapshotter };
}

/** Waits until the runtime answers; resolves with "containerd://1.6.20". */
async function criReady(cri: CriClient, clock: Clock): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      const { runtimeName, runtimeVersion } = await cri.version();
      return `${runtimeName}://${runtimeVersion.replace(/^v/, '')}`;
    } catch (error) {
      if (attempt === 30)
        throw new Error(`the container runtime at ${cri.endpoint} does not answer: ${rpcMessage(error)}`);
      await clock.sleep(RETRY);
    }
  }
}
