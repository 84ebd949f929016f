/** Each pod's requests to the runtime, and the output of its containers. */

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import { getOrCreate } from '../../src/lib/collections/get-or-create.ts';
import { type JsonPath, valueAt } from '../differential/json-paths.ts';
import type { RuntimeCall } from './case.ts';
import { decodeMessage } from './cri-messages.ts';
import type { Tap } from './cri-proxy.ts';

const RECORDED =
  /^\/runtime\.v1\.RuntimeService\/(RunPodSandbox|(?:Create|Start|Stop)Container|ExecSync|UpdateContainerResources)$/;

/** A sandbox, or one attempt of a container. */
export class Instance {
  id = '';
  readonly namespace: string;
  readonly container: string | undefined;
  readonly attempt: number;
  readonly logFile: string;
  #descriptor: number | undefined;
  #raw = '';
  #size = 0;
  #text = '';

  constructor(request: JsonObject, root: string) {
    const text = (...path: JsonPath) => String(valueAt(request, path) ?? '');
    const isContainer = 'sandboxConfig' in request;
    this.namespace = text(isContainer ? 'sandboxConfig' : 'config', 'metadata', 'namespace');
    this.container = isContainer ? text('config', 'metadata', 'name') : undefined;
    this.attempt = Number(text('config', 'metadata', 'attempt'));
    this.logFile = join(root, text('sandboxConfig', 'logDirectory'), text('config', 'logPath'));
  }

  /** An open log stays readable after the kubelet has removed it. */
  openLog(): void {
    try {
      this.#descriptor ??= openSync(this.logFile, 'r');
    } catch {
      // The container could not be started.
    }
  }

  get output(): string {
    const size = this.#descriptor === undefined ? 0 : fstatSync(this.#descriptor).size;
    if (this.#descriptor === undefined || size <= this.#size) return this.#text;
    const bytes = Buffer.alloc(size - this.#size);
    this.#size += readSync(this.#descriptor, bytes, 0, bytes.length, this.#size);
    this.#raw += bytes.toString('latin1');
    this.#text = this.#raw.replace(/^\S+ \S+ ([FP]) ([^\n]*?)\r?\n/gm, (_, tag, line) =>
      tag === 'F' ? `${line}\n` : line,
    );
    return this.#text;
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

export interface PodRecord {
  readonly calls: RuntimeCall[];
  /** Oldest first. */
  readonly instances: Instance[];
}

export class RuntimeRecord {
  readonly #root: string;
  readonly #byNamespace = new Map<string, PodRecord>();
  readonly #byId = new Map<string, Instance>();
  #position = 0;

  /** `root` leads to the node's files. */
  constructor(root: string) {
    this.#root = root;
  }

  /** Each pod has a namespace of its own. */
  of(namespace: string): PodRecord {
    return getOrCreate(this.#byNamespace, namespace, () => ({ calls: [], instances: [] }));
  }

  forget(namespace: string): void {
    for (const instance of this.of(namespace).instances) {
      instance.close();
      this.#byId.delete(instance.id);
    }
    this.#byNamespace.delete(namespace);
  }

  tapOf(path: string): Tap | undefined {
    const method = RECORDED.exec(path)?.[1];
    return method ? (frame) => this.#begin(method, decodeMessage(method, 'requestType', frame)) : undefined;
  }

  #begin(method: string, message: JsonObject): ReturnType<Tap> {
    const creates = 'config' in message;
    const instance = creates ? new Instance(message, this.#root) : this.#byId.get(String(message.containerId));
    if (!instance) return () => {};
    const { container, attempt, namespace } = instance;
    const { sandboxConfig: _, podSandboxId: __, containerId: ___, ...request } = message;
    const call: RuntimeCall = { method, container, attempt, request, began: this.#position++ };
    const record = this.of(namespace);
    record.calls.push(call);
    return (frame) => {
      call.ended = this.#position++;
      if (method === 'StartContainer') instance.openLog();
      if (!creates || frame.length === 0) return;
      const { containerId, podSandboxId } = decodeMessage(method, 'responseType', frame);
      instance.id = String(containerId ?? podSandboxId);
      this.#byId.set(instance.id, instance);
      record.instances.push(instance);
    };
  }
}
