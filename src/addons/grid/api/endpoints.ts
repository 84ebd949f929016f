// The bodies of the add-on's API endpoints, whose data is in the server's files and not in the cluster store.
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Score } from './batch.ts';
import { GROUP } from './names.ts';

export interface Account extends KubeObject {
  readonly status?: Score & { readonly running: number; readonly revoked: boolean; readonly lastSeen?: string };
  /** Only in the response to a POST of accounts or accounts/NAME/credentials. */
  readonly invitation?: Invitation;
}

export interface Invitation {
  readonly url: string;
  /** Plain HTTP, for clients on the server's machine. */
  readonly loopbackUrl: string;
  readonly password: string;
  readonly accountKey: string;
  /** PEM; absent with a certificate of the administrator's. */
  readonly certificateAuthority?: string;
  /** Absent with a certificate of the administrator's. */
  readonly systemTrust?: SystemTrust;
}

/** PEM texts for an operating system's trust store. */
export interface SystemTrust {
  /** The grid's CA, with name constraints that limit it to the grid's host. */
  readonly certificate: string;
  /** Empty. Windows refuses a certificate whose revocation it cannot check. */
  readonly revocationList: string;
}

export const accounts: ResourceType<Account> = {
  group: GROUP,
  version: 'v1',
  resource: 'accounts',
  kind: 'Account',
  namespaced: false,
};

export const fileRoles = ['program', 'app', 'shared', 'validator', 'input'] as const;
export type FileRole = (typeof fileRoles)[number];

/** A piece of a file. Files are sent one after the other, and the pieces of each in order. */
export interface FilePart {
  readonly name: string;
  /** The size of the whole file. */
  readonly size: number;
  readonly offset: number;
  /** Base64. */
  readonly data: string;
}

/**
 * POST batches/NAME/files. A program or validator is named PLATFORM, and an app file PLATFORM/NAME. Inputs come last, sorted.
 * With spec.inputFiles, each input has the files INPUT/NAME, in that field's order.
 */
export interface FileUpload {
  readonly parts: readonly (FilePart & { readonly role: FileRole })[];
}

export interface ResultCursor {
  readonly input: number;
  readonly offset: number;
}

/** GET batches/NAME/results?input=0&offset=0. Results have the names of their inputs, and the cursor counts files. */
export interface ResultPage {
  /** `more`: another file of the same result follows. */
  readonly parts: readonly (FilePart & { readonly sha256: string; readonly more?: true })[];
  readonly failures: readonly { readonly name: string; readonly message: string }[];
  readonly next?: ResultCursor;
}

/** GET batches/NAME/files?input=0&offset=0, once the batch has ended. It leaves out the inputs that have a result. */
export interface RetryPage extends FileUpload {
  readonly next?: ResultCursor;
}

/** POST batches/NAME/workers and batches/NAME/validator. */
export interface WorkerAccess {
  readonly url: string;
  readonly token: string;
  readonly certificateAuthority: string;
}

/** Limits of one upload or result page, which keep it below the API server's 3 MiB. */
export const PAGE = { bytes: 2 ** 20, parts: 1000 };
export const MAX_FILE_BYTES = 4 * 2 ** 30;
export const MAX_SHARED_FILES = 64;
const MAX_NAME_BYTES = 255;
export const PLAIN_NAME_PATTERN = '^\\w[\\w.+-]{0,99}$';
/** The client's own files in the folder of a program that uses BOINC's library. */
export const RESERVED_NAME_PATTERN = '^(boinc_.*|init_data[.]xml|stderr[.]txt)$';

export function splitAppFileName(name: string): { readonly platform: string; readonly logicalName: string } {
  const at = name.lastIndexOf('/');
  return { platform: name.slice(0, Math.max(at, 0)), logicalName: name.slice(at + 1) };
}

/** Why a file cannot have this name, if it cannot. */
export function fileNameProblem(role: FileRole, name: string): string | undefined {
  if (new TextEncoder().encode(name).length > MAX_NAME_BYTES) return `the name is longer than ${MAX_NAME_BYTES} bytes`;
  if (role === 'shared' && name === 'input') return 'the name "input" is reserved for the input of the task';
  if (role === 'shared' || role === 'app') {
    const base = role === 'app' ? splitAppFileName(name).logicalName : name;
    const isPlain = new RegExp(PLAIN_NAME_PATTERN).test(base) && !base.includes('..');
    return isPlain ? undefined : 'the file needs a name of up to 100 letters, digits and "_.+-", without ".."';
  }
  if (/[\p{Cc}\p{Cs}\\\ufffd]/u.test(name)) return 'the name has a control character, a backslash or invalid UTF-8';
  return name.split('/').some((part) => ['', '.', '..'].includes(part)) ? 'the name is not a relative path' : undefined;
}
