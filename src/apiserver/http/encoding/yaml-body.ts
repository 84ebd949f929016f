import { errors } from '../../../api/errors.ts';
import { DepthError, MAX_DEPTH, nestsDeeper, parseJson } from '../../../schema/json.ts';
import { checkText } from '../../../schema/json-limits.ts';
import { parsingJson } from '../../../schema/json-pieces.ts';
import { mayHaveDuplicates } from '../../../schema/strict.ts';
import { type ParsedYaml, parseYaml, YamlError } from '../../../schema/yaml/parse.ts';
import { detectEncoding } from '../../../utils/text-file.ts';
import { paced } from '../../../utils/turns.ts';
import { WorkerLimitError, WorkerQueue } from '../../../utils/worker-queue.ts';
import type { YamlResult } from './yaml-worker.ts';

/** Texts up to this many characters are read at once, if they do not nest: that takes less than 40 ms. */
const SMALL = 16 * 1024;
/** Brackets open at a time; each costs a parser of YAML as much as a line of text. */
const SHALLOW = 64;

/** Built, the worker is a file of its own beside the one that this module has become part of. */
const program = new URL(import.meta.url.endsWith('.ts') ? './yaml-worker.ts' : './yaml-worker.mjs', import.meta.url);

const queue = new WorkerQueue<string, YamlResult>(program, { heapMb: 104, timeoutMs: 15_000, waiting: 8 });

/** The text of a YAML body: UTF-8, or UTF-16 with a byte order mark. Throws YamlError for invalid bytes. */
export function decodeYamlBody(bytes: Buffer): string {
  const encoding = detectEncoding(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new YamlError(`error converting YAML to JSON: yaml: invalid ${encoding.toUpperCase()} sequence`);
  }
}

/**
 * The value of a body in YAML. Nearly all of them are JSON, which is YAML too and read a hundred times faster. The rest
 * is read beside the event loop unless it is short: three megabytes take a parser of YAML seconds, and a minute if
 * somebody means ill. Throws YamlError; ApiError where too many wait.
 */
export async function readYaml(text: string): Promise<unknown> {
  return (await readYamlStrictly(text)).value;
}

/** The same, and the names that a mapping has twice. */
export async function readYamlStrictly(text: string, limited = true): Promise<ParsedYaml> {
  if (/^\s*[{[]/.test(text)) {
    if (limited) checkText(text);
    try {
      const value = text.length > SMALL ? await paced(parsingJson(text)) : parseJson(text);
      // Those who would read it as YAML have no deeper values either.
      if (nestsDeeper(text, MAX_DEPTH)) throw new DepthError();
      if (text.length > SMALL || !mayHaveDuplicates(text, value)) return { value, repeated: [] };
    } catch (error) {
      if (error instanceof DepthError) throw tooMuch();
      // A flow collection of YAML's own.
    }
  }
  if (text.length <= SMALL && depthOf(text) <= SHALLOW && !mayHaveAliases(text)) return parseYaml(text);
  if (queue.full) throw errors.tooManyRequests('Too many requests, please try again later.', 1);
  const answer = await queue
    .run(() => text)
    .catch((error: unknown) => {
      if (!(error instanceof WorkerLimitError)) throw error;
      throw new YamlError(`error converting YAML to JSON: yaml: parsing ${error.message}; send JSON`);
    });
  if ('error' in answer) throw new YamlError(answer.error);
  if (limited) checkText(answer.json);
  return { value: await paced(parsingJson(answer.json)), repeated: answer.repeated };
}

/** Aliases make a short text a large value. */
const mayHaveAliases = (text: string): boolean => /&[\w-]/.test(text) && /\*[\w-]/.test(text);

const tooMuch = () => new YamlError('error converting YAML to JSON: yaml: exceeded max depth');

/** How many brackets are open at a time, at most; text in quotes may make it more. */
function depthOf(text: string): number {
  let depth = 0;
  let deepest = 0;
  for (const [bracket] of text.matchAll(/[[\]{}]|- (?=- )|\? (?=\? )/g)) {
    if (bracket === ']' || bracket === '}') depth = Math.max(0, depth - 1);
    else if (++depth > deepest) deepest = depth;
  }
  return deepest;
}
