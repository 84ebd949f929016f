import { stat } from 'node:fs/promises';
import { loadProto } from '../../../lib/proto.ts';
import { callUnary, containerdNamespace, openChannel } from '../util/grpc.ts';
import type { Leak } from './leak-collector.ts';

const PACKAGE = 'containerd.services.leases.v1';
const proto = `
service Leases {
  rpc Create(CreateRequest) returns (Empty);
  rpc List(Empty) returns (ListResponse);
  rpc ListResources(LeaseRequest) returns (ResourcesResponse);
  rpc Delete(LeaseRequest) returns (Empty);
}
message Empty {}
message Time { int64 seconds = 1; int32 nanos = 2; }
message Lease { string id = 1; Time created_at = 2; map<string, string> labels = 3; }
message ListResponse { repeated Lease leases = 1; }
message CreateRequest { string id = 1; map<string, string> labels = 3; }
message LeaseRequest { string id = 1; bool sync = 2; }
message Resource { string id = 1; string type = 2; }
message ResourcesResponse { repeated Resource resources = 1; }
`;
const TIMEOUT_MS = 30_000;
const CONTAINER_ID = /^[0-9a-f]{64}$/;

interface Lease {
  readonly id: string;
  readonly createdAt: { readonly seconds: string; readonly nanos: number };
  readonly labels: Readonly<Record<string, string>>;
}

/** containerd's leases service. */
export interface Leases {
  create(id: string, labels: Readonly<Record<string, string>>): Promise<void>;
  list(): Promise<readonly Lease[]>;
  resources(id: string): Promise<readonly { readonly id: string; readonly type: string }[]>;
  /** Also collects the garbage. */
  delete(id: string): Promise<void>;
}

export function leasesOf(socket: string): Leases {
  const service = loadProto(PACKAGE, proto).service(`${PACKAGE}.Leases`);
  const call = <R>(name: string, request: object) => {
    const channel = openChannel(socket);
    return callUnary<R>(channel, service, name, request, TIMEOUT_MS, containerdNamespace()).finally(() =>
      channel.close(),
    );
  };
  return {
    create: (id, labels) => call('Create', { id, labels }),
    list: async () => (await call<{ leases: Lease[] }>('List', {})).leases,
    resources: async (id) =>
      (await call<{ resources: { id: string; type: string }[] }>('ListResources', { id })).resources,
    delete: (id) => call('Delete', { id, sync: true }),
  };
}

/**
 * Root file systems of containers that an earlier containerd was creating when it was killed. A temporary lease holds
 * each for 24 hours. Leases of pulls stay, so that the next attempt can use their downloads.
 */
export async function orphanedSnapshots(socket: string, leases: Omit<Leases, 'create'>): Promise<Leak[]> {
  const startedAt = (await stat(socket)).mtimeMs;
  const leaks: Leak[] = [];
  for (const { id, createdAt, labels } of await leases.list()) {
    const isOld = Number(createdAt.seconds) * 1000 + createdAt.nanos / 1e6 < startedAt;
    if (!isOld || !labels['containerd.io/gc.expire']) continue;
    const resources = await leases.resources(id);
    const snapshot = resources.find(({ id, type }) => type.startsWith('snapshots/') && CONTAINER_ID.test(id));
    if (snapshot) leaks.push({ name: `snapshot ${snapshot.id}`, remove: () => leases.delete(id) });
  }
  return leaks;
}
