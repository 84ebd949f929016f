import { loadProto } from '../../../../lib/proto.ts';
import { RpcError } from '../../../container-runtime/util/rpc-error.ts';
import { PluginConnection } from '../../plugins/connection.ts';
import type { VolumeUsage } from '../util/volume-usage.ts';
import { csiProto } from './schema.ts';

/** Node service capabilities. */
export type Capability =
  | 'STAGE_UNSTAGE_VOLUME'
  | 'EXPAND_VOLUME'
  | 'GET_VOLUME_STATS'
  | 'VOLUME_MOUNT_GROUP'
  | 'SINGLE_NODE_MULTI_WRITER_CAPABILITY';

export interface VolumeCapability {
  /** Exactly one of `block` and `mount` is set. */
  readonly block?: Readonly<Record<string, never>>;
  readonly mount?: {
    readonly fsType: string;
    readonly mountFlags: readonly string[];
    readonly volumeMountGroup: string;
  };
  readonly accessMode: { readonly mode: string };
}

type Texts = Readonly<Record<string, string>>;

interface VolumeRequest {
  readonly volumeId: string;
  /** From the VolumeAttachment's attachmentMetadata. */
  readonly publishContext: Texts;
  readonly volumeCapability: VolumeCapability;
  readonly secrets: Texts;
  readonly volumeContext: Texts;
}

export interface StageRequest extends VolumeRequest {
  readonly stagingTargetPath: string;
}

export interface PublishRequest extends VolumeRequest {
  /** "" if the driver does not support staging. */
  readonly stagingTargetPath: string;
  readonly targetPath: string;
  readonly readonly: boolean;
}

export interface ExpandRequest {
  readonly volumeId: string;
  readonly volumePath: string;
  readonly stagingTargetPath: string;
  readonly capacityRange: { readonly requiredBytes: string };
  readonly volumeCapability: VolumeCapability;
  readonly secrets: Texts;
}

export interface NodeInfo {
  readonly nodeId: string;
  /** A decimal string; "0" means no limit. */
  readonly maxVolumesPerNode: string;
  readonly accessibleTopology: { readonly segments: Texts } | null;
}

const TIMEOUT = 120_000;
/** Non-final errors: the operation may still be in progress. */
const unclear: ReadonlySet<string> = new Set([
  'Canceled',
  'DeadlineExceeded',
  'Unavailable',
  'ResourceExhausted',
  'Aborted',
]);

/** Whether the driver has given up, so that the call has no later effect. */
export const isFinal = (error: unknown): error is RpcError => error instanceof RpcError && !unclear.has(error.code);

/** A client for a CSI driver's node service. All calls are idempotent and reject with RpcError. */
export class CsiDriver {
  readonly #connection: PluginConnection;
  readonly #seen: (path: string) => string;
  readonly #node = loadProto('csi.v1', csiProto).service('csi.v1.Node');
  #capabilities: ReadonlySet<Capability> | undefined;

  /** `seen` translates a host path to the driver's mount namespace. */
  constructor(socket: string, seen: (path: string) => string) {
    this.#connection = new PluginConnection(socket);
    this.#seen = seen;
  }

  close(): void {
    this.#connection.close();
  }

  async capabilities(): Promise<ReadonlySet<Capability>> {
    if (!this.#capabilities) {
      const answer = await this.#call<{ capabilities: { rpc: { type: Capability } | null }[] }>(
        'NodeGetCapabilities',
        {},
      );
      this.#capabilities = new Set(answer.capabilities.flatMap(({ rpc }) => (rpc ? [rpc.type] : [])));
    }
    return this.#capabilities;
  }

  info(): Promise<NodeInfo> {
    return this.#call('NodeGetInfo', {});
  }

  async stage(request: StageRequest): Promise<void> {
    await this.#call('NodeStageVolume', { ...request, stagingTargetPath: this.#seen(request.stagingTargetPath) });
  }

  async unstage(volumeId: string, stagingTargetPath: string): Promise<void> {
    await this.#call('NodeUnstageVolume', { volumeId, stagingTargetPath: this.#seen(stagingTargetPath) });
  }

  async publish(request: PublishRequest): Promise<void> {
    await this.#call('NodePublishVolume', {
      ...request,
      stagingTargetPath: this.#seen(request.stagingTargetPath),
      targetPath: this.#seen(request.targetPath),
    });
  }

  async unpublish(volumeId: string, targetPath: string): Promise<void> {
    await this.#call('NodeUnpublishVolume', { volumeId, targetPath: this.#seen(targetPath) });
  }

  async expand(request: ExpandRequest): Promise<void> {
    await this.#call('NodeExpandVolume', {
      ...request,
      stagingTargetPath: this.#seen(request.stagingTargetPath),
      volumePath: this.#seen(request.volumePath),
    });
  }

  async usage(volumeId: string, volumePath: string): Promise<VolumeUsage> {
    const request = { volumeId, volumePath: this.#seen(volumePath) };
    type Amounts = Readonly<Record<'available' | 'total' | 'used' | 'unit', string>>;
    const { usage } = await this.#call<{ usage: Amounts[] }>('NodeGetVolumeStats', request);
    const [bytes, inodes] = ['BYTES', 'INODES'].map((name) => usage.find(({ unit }) => unit === name));
    return {
      ...(bytes && { availableBytes: +bytes.available, capacityBytes: +bytes.total, usedBytes: +bytes.used }),
      ...(inodes && { inodesFree: +inodes.available, inodes: +inodes.total, inodesUsed: +inodes.used }),
    };
  }

  #call<R>(name: string, request: object): Promise<R> {
    return this.#connection.call(this.#node, name, request, TIMEOUT);
  }
}
