import { createHash, type Hash } from 'node:crypto';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import type { BatchSpec } from '../api/batch.ts';
import {
  type FileRole,
  fileNameProblem,
  fileRoles,
  MAX_FILE_BYTES,
  MAX_SHARED_FILES,
  PAGE,
  RESERVED_NAME_PATTERN,
  splitAppFileName,
} from '../api/endpoints.ts';
import { inputNames, outputNames } from '../api/task-layout.ts';
import type { FileEvent } from '../core/events.ts';
import type { Extent } from '../core/quorum.ts';
import type { DataFile } from '../storage/data-file.ts';

export interface StoredFile extends Extent {
  readonly name: string;
  /** Hex. BOINC clients verify downloads with it. */
  readonly md5: string;
}

export interface Part {
  readonly role: FileRole;
  readonly name: string;
  readonly size: number;
  readonly offset: number;
  readonly bytes: Buffer;
}

interface Incoming extends Extent {
  readonly role: FileRole;
  readonly name: string;
  readonly hash: Hash;
  written: number;
}

const isSize = (value: unknown): value is number =>
  typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;

/** Decodes a `FileUpload`. */
export function decodeParts(body: unknown): Part[] {
  const parts: unknown = isJsonObject(body) && body.parts;
  if (!Array.isArray(parts) || parts.length > PAGE.parts)
    throw errors.badRequest(`parts must be a list of up to ${PAGE.parts} file parts`);
  return parts.map((part: unknown, i) => {
    const { role: given, name, size, offset, data } = isJsonObject(part) ? part : {};
    const role = fileRoles.find((known) => known === given);
    if (role && typeof name === 'string' && isSize(size) && isSize(offset) && typeof data === 'string') {
      const bytes = Buffer.from(data, 'base64');
      if (bytes.length === Buffer.byteLength(data, 'base64')) return { role, name, size, offset, bytes };
    }
    throw errors.badRequest(`parts[${i}] needs a role (${fileRoles.join(', ')}), name, size, offset and base64 data`);
  });
}

/** The files that the submitter uploads. They cannot change once the last input has arrived. */
export class BatchFiles {
  /** By platform. */
  readonly programs = new Map<string, StoredFile>();
  /** Named PLATFORM/NAME. */
  readonly app: StoredFile[] = [];
  readonly shared: StoredFile[] = [];
  /** At most one, named by its platform. */
  readonly validator: StoredFile[] = [];
  /** The files of all units, `perUnit` for each. */
  readonly inputs: StoredFile[] = [];
  readonly perUnit: number;
  readonly #spec: BatchSpec;
  readonly #data: DataFile;
  #incoming: Incoming | undefined;

  constructor(spec: BatchSpec, data: DataFile) {
    this.#spec = spec;
    this.#data = data;
    this.perUnit = inputNames(spec).length;
  }

  get complete(): boolean {
    return this.inputs.length === this.#spec.inputs * this.perUnit;
  }

  inputsOf(unit: number): StoredFile[] {
    return this.inputs.slice(unit * this.perUnit, (unit + 1) * this.perUnit);
  }

  get largestUnitBytes(): number {
    let [largest, sum] = [0, 0];
    for (const [index, { size }] of this.inputs.entries()) {
      sum = index % this.perUnit === 0 ? size : sum + size;
      largest = Math.max(largest, sum);
    }
    return largest;
  }

  /** The name of a unit's file or folder; "" if there is no such unit. */
  nameOf(unit: number): string {
    const name = this.inputs[unit * this.perUnit]?.name ?? '';
    return this.#spec.inputFiles ? name.slice(0, name.lastIndexOf('/')) : name;
  }

  apply([, role, name, offset, size, md5]: FileEvent): void {
    const file = { name, offset, size, md5 };
    if (role === 'program') this.programs.set(name, file);
    else this[role === 'input' ? 'inputs' : role].push(file);
  }

  /** Returns the event of a file that this part completes. Calls must not overlap. */
  async receive(part: Part): Promise<FileEvent | undefined> {
    const { role, name, size, offset, bytes } = part;
    const problem = offset + bytes.length > size ? 'the data is longer than the file' : this.#problem(part);
    if (problem) throw errors.badRequest(`${role} ${JSON.stringify(name.slice(0, 300))}: ${problem}`);
    const file = this.#incoming ?? { role, name, ...this.#data.reserve(size), hash: createHash('md5'), written: 0 };
    this.#incoming = file;
    await this.#data.write(bytes, file.offset + offset);
    file.hash.update(bytes);
    file.written += bytes.length;
    if (file.written < size) return undefined;
    this.#incoming = undefined;
    const event: FileEvent = ['file', role, name, file.offset, size, file.hash.digest('hex')];
    this.apply(event);
    return event;
  }

  #problem({ role, name, size, offset }: Part): string | undefined {
    if (this.complete) return 'the batch has all its files already';
    const open = this.#incoming;
    const inOrder = open
      ? open.role === role && open.name === name && open.size === size && open.written === offset
      : offset === 0;
    if (!inOrder) return 'the part does not continue the upload, which was interrupted; submit the batch again';
    if (size > MAX_FILE_BYTES) return 'the file is larger than 4 GiB';
    if (role === 'program') {
      if (!this.#spec.platforms.includes(name)) return 'it is not in spec.platforms';
      return this.programs.has(name) ? 'it was uploaded already' : undefined;
    }
    const lacksValidator = this.#spec.validator !== undefined && this.validator.length === 0;
    if (role === 'validator') return lacksValidator ? undefined : 'a batch has one, and only with spec.validator';
    if (role === 'input') {
      if (lacksValidator) return 'upload the validator first';
      if (this.programs.size < this.#spec.platforms.length) return 'upload the programs first';
      return this.#orderProblem(name) ?? fileNameProblem(role, name);
    }
    if (this[role].length === MAX_SHARED_FILES) return `a batch has at most ${MAX_SHARED_FILES} ${role} files`;
    if (this[role].some((file) => file.name === name)) return 'it was uploaded already';
    return fileNameProblem(role, name) ?? this.#clashProblem(role, name);
  }

  #orderProblem(name: string): string | undefined {
    const index = this.inputs.length % this.perUnit;
    const unit = (this.inputs.length - index) / this.perUnit;
    const expected = this.#spec.inputFiles?.[index];
    const suffix = expected === undefined ? '' : `/${expected}`;
    const own = name.slice(0, name.length - suffix.length);
    if (!name.endsWith(suffix) || (index > 0 && own !== this.nameOf(unit)))
      return `the next file of an input must be ${expected}; upload its files in the order of spec.inputFiles`;
    return own <= this.nameOf(unit - 1) ? 'upload the inputs in ascending order, each once' : undefined;
  }

  /** A BOINC program's files share one folder with the client's, on file systems that may ignore case. */
  #clashProblem(role: 'app' | 'shared', name: string): string | undefined {
    const { boinc, platforms } = this.#spec;
    const ofTask = [...inputNames(this.#spec), ...outputNames(this.#spec)];
    if (!boinc && role === 'app') return 'app files need --boinc';
    if (!boinc) return ofTask.includes(name) ? 'an input or output file has that name; rename it' : undefined;
    const { platform, logicalName } = splitAppFileName(name);
    if (role === 'app' && !platforms.includes(platform)) return 'its platform has no program; add a --program for it';
    if (new RegExp(RESERVED_NAME_PATTERN, 'i').test(logicalName)) return 'the BOINC client uses that name; rename it';
    const neighbours = this.app
      .map((file) => splitAppFileName(file.name))
      .filter((other) => role === 'shared' || other.platform === platform);
    const taken = [...ofTask, ...this.shared.map((file) => file.name)];
    return [...taken, ...neighbours.map((other) => other.logicalName)].some(
      (other) => other.toLowerCase() === logicalName.toLowerCase(),
    )
      ? 'the input, the output or another file has that name; rename it'
      : undefined;
  }
}
