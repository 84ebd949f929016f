import { randomUUID } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import * as v from 'valibot';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { loadProto } from '../../../lib/proto.ts';
import { listOf, validateJson } from '../../../lib/validate.ts';
import { contentPath, isSha256 } from '../containerd/content-path.ts';
import type { ImageStore } from '../containerd/image-store.ts';
import { leasesOf } from '../containerd/orphaned-snapshots.ts';
import { callUnary, containerdNamespace, openChannel } from '../util/grpc.ts';
import { RpcError } from '../util/rpc-error.ts';

const PACKAGE = 'containerd.services.content.v1';
const proto = `
service Content {
  rpc Info(InfoRequest) returns (Empty);
  rpc Write(stream WriteRequest) returns (stream Empty);
}
message Empty {}
message InfoRequest { string digest = 1; }
message WriteRequest { int32 action = 1; string ref = 2; int64 total = 3; string expected = 4; int64 offset = 5; bytes data = 6; }
`;
const [WRITE, COMMIT] = [1, 2];
const CALL_TIMEOUT_MS = 30_000;
const WRITE_TIMEOUT_MS = 600_000;
const MAX_MANIFEST_BYTES = 4 << 20;
const MAX_BLOBS = 1000;

export interface Blob {
  readonly digest: string;
  readonly size: number;
}

const blobSchema = v.nullish(v.object({ digest: v.optional(v.string()) }));
const manifestSchema = v.object({
  manifests: listOf(v.object({ digest: v.string() })),
  config: blobSchema,
  layers: listOf(blobSchema),
});

/** The blobs of Skiff's own containerd. */
export class ContentStore {
  readonly #socket: string;
  readonly #containerdDir: string;
  readonly #images: Pick<ImageStore, 'list'>;
  readonly #methods = loadProto(PACKAGE, proto).service(`${PACKAGE}.Content`);

  constructor(socket: string, containerdDir: string, images: Pick<ImageStore, 'list'>) {
    this.#socket = socket;
    this.#containerdDir = containerdDir;
    this.#images = images;
  }

  /** Only for reading. */
  fileOf(digest: string): string {
    return contentPath(this.#containerdDir, digest);
  }

  /** The index, manifest, configuration and layers of an image, as far as containerd has them. */
  async blobsOf(name: string): Promise<Blob[]> {
    const target = (await this.#images.list()).find((record) => record.name === name)?.target;
    const blobs: Blob[] = [];
    const isManifest = new Map(target ? [[target.digest, true]] : []);
    for (const [digest, hasChildren] of isManifest) {
      if (!isSha256(digest) || blobs.length === MAX_BLOBS) continue;
      const stats = await stat(this.fileOf(digest)).catch(ignoreErrno('ENOENT'));
      if (!stats) continue;
      blobs.push({ digest, size: stats.size });
      if (!hasChildren || stats.size > MAX_MANIFEST_BYTES) continue;
      const { manifests, config, layers } = validateJson(manifestSchema, await readFile(this.fileOf(digest), 'utf8'));
      for (const child of manifests) isManifest.set(child.digest, true);
      for (const child of [config, ...layers]) if (child?.digest) isManifest.set(child.digest, false);
    }
    return blobs;
  }

  async has({ digest }: Blob): Promise<boolean> {
    const channel = openChannel(this.#socket);
    try {
      await callUnary(channel, this.#methods, 'Info', { digest }, CALL_TIMEOUT_MS, containerdNamespace());
      return true;
    } catch (error) {
      if (error instanceof RpcError && error.code === 'NotFound') return false;
      throw error;
    } finally {
      channel.close();
    }
  }

  /** Keeps what is written under it from containerd's garbage collection, until it is ended or `expiresAt`. */
  async lease(expiresAt: number): Promise<string> {
    const id = `skiff-image-cache-${randomUUID()}`;
    await leasesOf(this.#socket).create(id, { 'containerd.io/gc.expire': new Date(expiresAt).toISOString() });
    return id;
  }

  endLease(id: string): Promise<void> {
    return leasesOf(this.#socket).delete(id);
  }

  /** Rejects unless the content has the blob's size and digest, which containerd checks. */
  async write(lease: string, blob: Blob, content: AsyncIterable<Buffer>): Promise<void> {
    const { Write: method } = this.#methods;
    if (!method) throw new Error('the content service has no Write');
    async function* requests() {
      const ref = `${lease}-${blob.digest}`;
      let offset = 0;
      for await (const data of content) {
        yield { action: WRITE, ref, offset, data };
        offset += data.length;
      }
      yield { action: COMMIT, ref, offset, total: blob.size, expected: blob.digest };
    }
    const metadata = containerdNamespace();
    metadata.set('containerd-lease', lease);
    const channel = openChannel(this.#socket);
    const { path, requestSerialize, responseDeserialize } = method;
    const deadline = Date.now() + WRITE_TIMEOUT_MS;
    const call = channel.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata, { deadline });
    const status = new Promise<void>((resolve, reject) =>
      call
        .on('error', reject)
        .on('status', ({ code, details }) => (code === 0 ? resolve() : reject(new Error(details)))),
    );
    // containerd answers each request, and stops reading unless the answers are read.
    const sink: Writable = call.resume();
    try {
      await Promise.all([status, pipeline(Readable.from(requests(), { highWaterMark: 1 }), sink)]);
    } catch (error) {
      // Another pull may have brought the blob meanwhile.
      if (!(await this.has(blob))) throw error;
    } finally {
      call.cancel();
      channel.close();
    }
  }
}
