/** For tests: a CSI driver that remembers what it is asked, and does what the test lets it do. */
import { Server, ServerCredentials, type ServerUnaryCall, type sendUnaryData, status } from '@grpc/grpc-js';
import { loadProto } from '../../../utils/proto.ts';
import { methods } from '../../util/grpc.ts';
import type { Capability, NodeInfo } from './driver.ts';
import { csiProto, registrationProto } from './schema.ts';

type Request = Readonly<Record<string, unknown>>;

export interface TestDriverOptions {
  readonly name: string;
  readonly capabilities?: readonly Capability[];
  readonly info?: Partial<NodeInfo>;
  /** The answer to NodeGetVolumeStats. */
  readonly usage?: readonly Request[];
  /** Where the driver says it can be asked; "" is its socket. */
  readonly endpoint?: string;
  /** Called for each request to mount, unmount or grow; what it throws is the driver's answer. */
  readonly does?: (method: string, request: Request) => void;
}

export class TestDriver {
  readonly calls: { readonly method: string; readonly request: Request }[] = [];
  /** What the kubelet thinks of its registration. */
  readonly registrations: Request[] = [];
  readonly #options: TestDriverOptions;
  readonly #server = new Server();

  constructor(options: TestDriverOptions) {
    this.#options = options;
    const { capabilities = [], endpoint = '', info, name } = options;
    this.#serve(methods(loadProto('pluginregistration', registrationProto), 'pluginregistration.Registration'), {
      GetInfo: () => ({ type: 'CSIPlugin', name, endpoint, supportedVersions: ['1.0.0'] }),
      NotifyRegistrationStatus: (request) => {
        this.registrations.push(request);
        return {};
      },
    });
    const work = (method: string) => (request: Request) => {
      this.calls.push({ method, request });
      this.#options.does?.(method, request);
      return {};
    };
    this.#serve(methods(loadProto('csi.v1', csiProto), 'csi.v1.Node'), {
      NodeGetInfo: () => ({ nodeId: `id-of-${name}`, ...info }),
      NodeGetCapabilities: () => ({ capabilities: capabilities.map((type) => ({ rpc: { type } })) }),
      NodeStageVolume: work('stage'),
      NodeUnstageVolume: work('unstage'),
      NodePublishVolume: work('publish'),
      NodeUnpublishVolume: work('unpublish'),
      NodeExpandVolume: work('expand'),
      NodeGetVolumeStats: (request) => ({ ...work('stats')(request), usage: options.usage }),
    });
  }

  /** The methods since the last call. */
  take(): string[] {
    return this.calls.splice(0).map(({ method }) => method);
  }

  async listen(socket: string): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), (error) =>
        error ? reject(error) : resolve(),
      );
    });
  }

  /** The socket is gone with it. */
  close(): void {
    this.#server.forceShutdown();
  }

  #serve(service: ReturnType<typeof methods>, answers: Readonly<Record<string, (request: Request) => object>>): void {
    const handlers = Object.entries(answers).map(([name, answer]) => [
      name,
      ({ request }: ServerUnaryCall<Request, object>, done: sendUnaryData<object>) => {
        try {
          done(null, answer(request));
        } catch (error) {
          done({ code: status.INTERNAL, details: (error as Error).message, ...(error as object) });
        }
      },
    ]);
    this.#server.addService(service, Object.fromEntries(handlers));
  }
}
