/** What a webhook's HTTP answer means: JSON, or an error in the words of client-go. */
import type { IncomingHttpHeaders } from 'node:http';
import { genericStatusMessage } from '../../api/status-messages.ts';
import { parseErrorMessage, typeMetaError } from '../../api/unrecognized.ts';
import { isJsonObject, parseJson } from '../../schema/json.ts';

/** A call that gave no answer, or none that can be used. */
export class WebhookCallError extends Error {
  /** The status of the answer; 503 where there was none. */
  readonly code: number;

  constructor(message: string, code = 503) {
    super(message);
    this.name = 'WebhookCallError';
    this.code = code;
  }
}

/** Of an answer that says nothing else, at most. */
const MAX_TEXT = 2048;

export function readWebhookResponse({ status, headers, body }: HttpResponse): unknown {
  const type = headers['content-type'] ?? '';
  if (type.startsWith(';')) throw new WebhookCallError('Internal error occurred: mime: no media type', 500);
  if (status < 200 || status > 206) throw new WebhookCallError(refusal(status, type, body), status);
  if (body.length === 0) {
    const named = type || 'application/json';
    throw new WebhookCallError(`0-length response with status code: ${status} and content type: ${named}`);
  }
  const value = parsed(body);
  const problem = typeMetaError(value);
  if (problem) throw new WebhookCallError(problem);
  return value;
}

function parsed(body: Buffer): unknown {
  try {
    return parseJson(body.toString());
  } catch (error) {
    // Kubernetes reads what does not begin as an object as YAML, and finds a string.
    if (!/^\s*\{/.test(body.toString())) return body.toString();
    throw new WebhookCallError(parseErrorMessage(error, body));
  }
}

/** A Status that tells of a failure, where the answer is one. */
function failure(value: unknown): { readonly message: string; readonly code: number } | undefined {
  if (!isJsonObject(value) || value.kind !== 'Status' || value.apiVersion !== 'v1') return undefined;
  if (value.status === 'Success') return undefined;
  return {
    message: typeof value.message === 'string' ? value.message : '',
    code: typeof value.code === 'number' ? value.code : 500,
  };
}

/** As client-go words a status without more information. */
function refusal(status: number, type: string, body: Buffer): string {
  let said: unknown;
  try {
    said = parseJson(body.toString());
  } catch {
    // No JSON: text, perhaps.
  }
  const told = failure(said);
  if (told) return told.message;
  const isText = type === '' || type.trim().toLowerCase().startsWith('text/');
  const text = isText ? body.subarray(0, MAX_TEXT).toString().trim() : 'unknown';
  return genericStatusMessage(status, text);
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}
