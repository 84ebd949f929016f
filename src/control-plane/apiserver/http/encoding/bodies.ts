import { ApiError, errors, isReason } from '../../../../kube/api/machinery/errors.ts';
import { parseErrorMessage, typeMetaError, unrecognized } from '../../../../kube/api/machinery/unrecognized.ts';
import { model } from '../../../../kube/api/model.ts';
import { DecodeError, decode } from '../../../../kube/schema/decode/decode.ts';
import { mayHaveDuplicates, strictProblems } from '../../../../kube/schema/decode/strict.ts';
import { kindOf } from '../../../../kube/schema/errors/go-type-names.ts';
import { withFloatLiterals } from '../../../../kube/schema/json/float-literals.ts';
import { DepthError, isJsonObject, type JsonObject, parseJson } from '../../../../kube/schema/json/json.ts';
import { ALWAYS_WITHIN_LIMITS, checkText, ExcessError } from '../../../../kube/schema/json/json-limits.ts';
import { parseJsonInSteps } from '../../../../kube/schema/json/json-pieces.ts';
import { jsonSyntaxError } from '../../../../kube/schema/json/json-syntax.ts';
import { MAX_REPORTED } from '../../../../kube/schema/messages/message-limits.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import { ProtobufError } from '../../../../kube/schema/protobuf/protobuf.ts';
import type { Model } from '../../../../kube/schema/resolve.ts';
import { YamlError } from '../../../../kube/schema/yaml/parse.ts';
import { runSteps, timeSlices } from '../../../../lib/async/time-slices.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { DENSE_FACTOR, PARSED_FACTOR, SMALL_WRITE_BYTES } from '../../in-flight/costs.ts';
import type { Body, DeleteParameters, PatchBody, PatchType } from '../../interfaces/core.ts';
import { LARGE_BYTES, objectTooLarge } from '../../registry/object-size.ts';
import { BodyTooLargeError, ClientGoneError, type Exchange } from '../transport/exchange.ts';
import { bodyMediaType, type MediaType, unsupportedByRoute } from './negotiate.ts';
import { decodeProtobuf } from './protobuf.ts';
import { decodeYamlBody, readYaml, readYamlStrictly } from './yaml-body.ts';

/** Reads a request's body; throws 413 past the limit (bytes). */
export async function readBody(exchange: Exchange, limit: number): Promise<Buffer> {
  const bytes = await exchange.readBody(limit).catch((error: unknown) => {
    throw bodyError(error, limit);
  });
  if (exchange.claim.isClosed) throw new ClientGoneError();
  // The caller acts on it, so the client must no longer be told to repeat it.
  exchange.claim.isRefusable = false;
  return bytes;
}

const bodyError = (error: unknown, limit: number): unknown =>
  error instanceof BodyTooLargeError ? errors.entityTooLarge(`limit is ${limit}`) : error;

export interface BodyLimit {
  /** Bytes. */
  readonly limit: number;
  /** The size of the object that the request changes, since even a small patch parses and copies it. */
  readonly storedBytes: number;
}

/** Like `readBody`, but also waits for the memory to decode and write it. */
export async function readForWrite(exchange: Exchange, { limit, storedBytes }: BodyLimit): Promise<Buffer> {
  const { claim } = exchange;
  let body: Buffer;
  try {
    body = await exchange.readBody(limit);
  } catch (error) {
    throw bodyError(error, limit);
  }
  const bytes = body.length + storedBytes;
  if (bytes <= SMALL_WRITE_BYTES) claim.startSmallWork(bytes * PARSED_FACTOR);
  else await claim.startWork(bytes * DENSE_FACTOR);
  if (claim.isClosed) throw new ClientGoneError();
  return body;
}

/** Parses a body within the limits on values, unless `isExempt` says that the stored object exceeds them. */
async function parseLimited<T>(
  bytes: Buffer,
  parse: (limited: boolean) => T | Promise<T>,
  isExempt?: () => Promise<boolean>,
): Promise<T> {
  if (bytes.length >= LARGE_BYTES) await timeSlices.request.start();
  const slice = timeSlices.request.begin();
  try {
    return await parse(true);
  } catch (error) {
    if (!(error instanceof ExcessError)) throw error;
    if (await isExempt?.()) return await parse(false);
    throw objectTooLarge(error);
  } finally {
    if (slice.over) await slice.next();
  }
}

export interface ObjectReading extends BodyLimit {
  /** The expected kind, for messages. */
  readonly kind: string;
  readonly protobuf: boolean;
  /** Decodes protobuf, which skips the fields that this version lacks. */
  readonly model: Model;
  /** Throws for invalid options, which take precedence over errors in the body. */
  readonly checkOptions: () => void;
  /** Whether the body replaces an object that is above the limits on values. */
  readonly isExempt?: () => Promise<boolean>;
}

/** Reads an object to write. JSON stays as bytes, because the registry needs the text to find duplicate fields. */
export async function readObject(exchange: Exchange, reading: ObjectReading): Promise<Body> {
  const mediaType = bodyMediaType(exchange.headers['content-type'], reading.protobuf);
  const bytes = await readForWrite(exchange, reading);
  if (mediaType === 'application/json') {
    // Bytes above 127 only occur in strings, so they need no decoding here.
    if (bytes.length > ALWAYS_WITHIN_LIMITS)
      await parseLimited(bytes, (limited) => limited && checkText(bytes.toString('latin1')), reading.isExempt);
    return { bytes, mediaType };
  }
  try {
    if (bytes.length <= ALWAYS_WITHIN_LIMITS && mediaType !== 'application/yaml')
      return await valueBody(bytes, mediaType, reading, false, exchange.claim);
    return await parseLimited(
      bytes,
      (limited) => valueBody(bytes, mediaType, reading, limited, exchange.claim),
      reading.isExempt,
    );
  } catch (error) {
    reading.checkOptions();
    throw error;
  }
}

/** The same for an update, where Kubernetes checks the media type last. */
export async function readReplacement(exchange: Exchange, reading: ObjectReading): Promise<Body> {
  try {
    return await readObject(exchange, reading);
  } catch (error) {
    if (!isReason(error, 'UnsupportedMediaType')) throw error;
    await readBody(exchange, reading.limit);
    reading.checkOptions();
    throw error;
  }
}

async function valueBody(
  bytes: Buffer,
  mediaType: MediaType,
  reading: ObjectReading,
  limited: boolean,
  claim: Claim,
): Promise<Body> {
  const { kind } = reading;
  let object: unknown;
  let repeated: readonly string[] = [];
  try {
    if (mediaType === 'application/yaml') {
      const read = await readYamlStrictly(decodeYamlBody(bytes), limited, claim);
      object = read.value;
      repeated = read.repeated;
    } else object = decodeProtobuf(bytes, limited, reading.model);
  } catch (error) {
    if (!(error instanceof YamlError || error instanceof ProtobufError)) throw error;
    throw unrecognized(kind, error.message.replace(/^error converting YAML to JSON: /, ''), bytes);
  }
  const problem = typeMetaError(object);
  if (problem) throw unrecognized(kind, problem, bytes);
  // An empty YAML document is an empty object, like JSON's null.
  return { object: object ?? {}, repeated };
}

const patchTypes: Readonly<Record<string, PatchType>> = {
  'application/json-patch+json': 'json',
  'application/merge-patch+json': 'merge',
  'application/strategic-merge-patch+json': 'strategic',
  'application/apply-patch+yaml': 'apply',
};

/** The patch type of a content type. Custom resources do not support strategic merge patch. Throws 415. */
export function patchType(contentType: string | undefined, custom: boolean): PatchType {
  const before = contentType?.split(';', 1)[0] ?? '';
  // Kubernetes compares exactly; only its router ignores spaces.
  const type = Object.hasOwn(patchTypes, before) ? patchTypes[before] : undefined;
  if (type === undefined && !custom) {
    if (Object.hasOwn(patchTypes, before.trim())) throw errors.unsupportedMediaType(Object.keys(patchTypes));
    throw unsupportedByRoute();
  }
  if (type === undefined || (custom && type === 'strategic')) {
    const accepted = Object.keys(patchTypes).filter((name) => patchTypes[name] !== 'strategic');
    throw errors.unsupportedMediaType(accepted);
  }
  return type;
}

/** `lenient` means that field validation is off, in which case Kubernetes decodes patches differently. */
export async function readPatch(
  exchange: Exchange,
  limit: BodyLimit,
  type: PatchType,
  lenient: boolean,
  isExempt?: () => Promise<boolean>,
): Promise<PatchBody> {
  const bytes = await readForWrite(exchange, limit);
  return parseLimited(bytes, (limited) => parsePatch(bytes, type, lenient, limited, exchange.claim), isExempt);
}

async function parsePatch(
  bytes: Buffer,
  type: PatchType,
  lenient: boolean,
  limited: boolean,
  claim: Claim,
): Promise<PatchBody> {
  const refused = (why: string): PatchBody => ({ type, value: undefined, refusal: errors.badRequest(why) });
  if (type === 'apply') {
    try {
      const { value, repeated } = await readYamlStrictly(decodeYamlBody(bytes), limited, claim);
      return { type, value: applied(value), repeated };
    } catch (error) {
      if (error instanceof YamlError) return refused(`error decoding YAML: ${error.message}`);
      throw error;
    }
  }
  const text = bytes.toString();
  if (limited) checkText(text);
  try {
    const value = bytes.length < LARGE_BYTES ? parseJson(text) : await runSteps(parseJsonInSteps(text));
    const source = type === 'strategic' ? undefined : text;
    if (lenient) return { type, value, text: source };
    const repeated = mayHaveDuplicates(text, value) ? strictProblems(text, undefined, false) : [];
    return { type, value, text: source, repeated: type === 'json' ? operationProblems(value, repeated) : repeated };
  } catch (error) {
    return refused(patchErrorMessage(type, error, bytes, lenient));
  }
}

const members: ReadonlySet<string> = new Set(['op', 'path', 'from', 'value']);

/** The strict decoding errors of a JSON patch's operations. */
function operationProblems(operations: unknown, repeated: readonly string[]): readonly string[] {
  const unknown = (Array.isArray(operations) ? operations : []).flatMap((operation: unknown, i) => {
    const names = isJsonObject(operation) ? Object.keys(operation).filter((name) => !members.has(name)) : [];
    return names.slice(0, MAX_REPORTED).map((name) => `unknown field ${quote(`[${i}].${name}`)}`);
  });
  return [...unknown, ...repeated].slice(0, MAX_REPORTED).map((problem) => `json patch ${problem}`);
}

/** The apply configuration. Empty text is an empty object. Throws YamlError. */
function applied(value: unknown): object {
  if (value === null || value === undefined) return {};
  if (isJsonObject(value)) return value;
  const why = `json: cannot unmarshal ${kindOf(value)} into Go value of type map[string]interface {}`;
  throw new YamlError(`error unmarshaling JSON: while decoding JSON: ${why}`);
}

/** The error of a strategic merge patch has no "error decoding patch" prefix. */
function patchErrorMessage(type: PatchType, error: unknown, bytes: Buffer, lenient: boolean): string {
  const why = error instanceof DepthError ? error.message : (jsonSyntaxError(bytes) ?? 'unexpected end of JSON input');
  if (lenient && type === 'merge') return 'Invalid JSON Patch';
  return lenient || type === 'strategic' ? why : `error decoding patch: ${why}`;
}

/** The body's DeleteOptions; undefined without a body. */
export async function readDeleteOptions(exchange: Exchange, limit: BodyLimit): Promise<DeleteParameters | undefined> {
  const bytes = await readForWrite(exchange, limit);
  if (bytes.length === 0) return undefined;
  const mediaType = bodyMediaType(exchange.headers['content-type'], true);
  const value = await parseLimited(bytes, () => plainValue(bytes, mediaType, exchange.claim));
  const problem = typeMetaError(value);
  if (problem) throw errors.badRequest(problem);
  if (isJsonObject(value)) checkIsDeleteOptions(value);
  try {
    const literal = mediaType === 'application/json' ? withFloatLiterals(bytes.toString()) : undefined;
    // Safe cast: decoded as DeleteOptions.
    return decode(model.type('meta/v1.DeleteOptions'), literal ?? value, { defaults: false })
      .object as DeleteParameters;
  } catch (error) {
    if (error instanceof DecodeError) throw errors.badRequest(error.message);
    throw error;
  }
}

/** Unversioned kinds, which Kubernetes' scheme recognises here too. */
const unversioned = ['Status', 'WatchEvent', 'APIVersions', 'APIGroup', 'APIGroupList', 'APIResourceList'];

/** Accepts DeleteOptions of any version. Throws BadRequest with the scheme's message for another kind. */
function checkIsDeleteOptions({ kind, apiVersion }: JsonObject): void {
  if (typeof kind !== 'string' || kind === '' || kind === 'DeleteOptions') return;
  const version = typeof apiVersion === 'string' && apiVersion !== '' ? apiVersion : 'v1';
  throw errors.badRequest(
    version === 'v1' && unversioned.includes(kind)
      ? `converting (v1.${kind}) to (v1.DeleteOptions): unknown conversion`
      : `no kind ${quote(kind)} is registered for version ${quote(version)} in scheme "pkg/runtime/scheme.go:111"`,
  );
}

async function plainValue(bytes: Buffer, mediaType: MediaType, claim: Claim): Promise<unknown> {
  try {
    switch (mediaType) {
      case 'application/json':
        checkText(bytes.toString('latin1'));
        return parseJson(bytes.toString());
      case 'application/yaml':
        return await readYaml(decodeYamlBody(bytes), claim);
      case 'application/vnd.kubernetes.protobuf':
        return decodeProtobuf(bytes);
    }
  } catch (error) {
    if (error instanceof ApiError || error instanceof ExcessError) throw error;
    if (error instanceof ProtobufError) throw errors.badRequest(error.message);
    if (error instanceof YamlError)
      throw errors.badRequest(error.message.replace(/^error converting YAML to JSON: /, ''));
    throw errors.badRequest(parseErrorMessage(error, bytes));
  }
}
