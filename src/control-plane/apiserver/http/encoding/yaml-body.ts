import { mayHaveDuplicates } from '../../../../kube/schema/decode/strict.ts';
import { DepthError, MAX_DEPTH, nestsDeeper, parseJson } from '../../../../kube/schema/json/json.ts';
import { checkText } from '../../../../kube/schema/json/json-limits.ts';
import { parseJsonInSteps } from '../../../../kube/schema/json/json-pieces.ts';
import { type ParsedYaml, parseYaml, YamlError } from '../../../../kube/schema/yaml/parse.ts';
import { runSteps } from '../../../../lib/async/time-slices.ts';
import { WorkerLimitError } from '../../../../lib/async/worker-queue.ts';
import { detectEncoding } from '../../../../lib/fs/text-file.ts';
import type { Claim } from '../../../../lib/memory/memory-budget.ts';
import { entryFile } from '../../../../lib/process/entry-file.ts';
import { PARSED_FACTOR } from '../../in-flight/costs.ts';
import { runWorkerJob } from '../../in-flight/workers.ts';
import type { YamlResult } from './yaml-worker.ts';

/** Shallow texts up to this many characters are parsed synchronously, which takes under 40 ms. */
const SMALL = 16 * 1024;
/** Maximum bracket depth for that. Each open bracket costs the YAML parser as much as a line of text. */
const SHALLOW = 64;

/** In a build, the worker is a separate file next to the bundle. */
const program = entryFile('yaml-worker', import.meta.url);

const TIMEOUT_MS = 15_000;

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
 * Parses a YAML body. Nearly all are JSON, a subset of YAML that parses a hundred times faster. Others are parsed in a
 * worker unless they are short: 3 MB take seconds, or a minute for malicious input. Throws YamlError, or ApiError if
 * the server lacks the memory.
 */
export async function readYaml(text: string, claim?: Claim): Promise<unknown> {
  return (await readYamlStrictly(text, true, claim)).value;
}

/** Like `readYaml`, but also returns duplicate keys. */
export async function readYamlStrictly(text: string, limited = true, claim?: Claim): Promise<ParsedYaml> {
  if (/^\s*[{[]/.test(text)) {
    if (limited) checkText(text);
    try {
      const value = text.length > SMALL ? await runSteps(parseJsonInSteps(text)) : parseJson(text);
      // The YAML parser would not accept a deeper value either.
      if (nestsDeeper(text, MAX_DEPTH)) throw new DepthError();
      if (text.length > SMALL || !mayHaveDuplicates(text, value)) return { value, repeated: [] };
    } catch (error) {
      if (error instanceof DepthError) throw tooMuch();
      // Not JSON, but possibly a YAML flow collection.
    }
  }
  if (text.length <= SMALL && depthOf(text) <= SHALLOW && !mayHaveAliases(text)) return parseYaml(text);
  const answer = await runWorkerJob<string, YamlResult>({
    program,
    timeoutMs: TIMEOUT_MS,
    prepare: () => text,
    claim,
  }).catch((error: unknown) => {
    if (!(error instanceof WorkerLimitError)) throw error;
    throw new YamlError(`error converting YAML to JSON: yaml: parsing ${error.message}; send JSON`);
  });
  if ('error' in answer) throw new YamlError(answer.error);
  // Aliases have expanded it.
  if (answer.json.length > 2 * text.length) claim?.addEstimate(answer.json.length * PARSED_FACTOR);
  if (limited) checkText(answer.json);
  return { value: await runSteps(parseJsonInSteps(answer.json)), repeated: answer.repeated };
}

/** Aliases can expand a short text into a large value. */
const mayHaveAliases = (text: string): boolean => /&[\w-]/.test(text) && /\*[\w-]/.test(text);

const tooMuch = () => new YamlError('error converting YAML to JSON: yaml: exceeded max depth');

/** Estimates the nesting depth. Brackets in quoted strings may inflate it. */
function depthOf(text: string): number {
  let depth = 0;
  let deepest = 0;
  for (const [bracket] of text.matchAll(/[[\]{}]|- (?=- )|\? (?=\? )/g)) {
    if (bracket === ']' || bracket === '}') depth = Math.max(0, depth - 1);
    else if (++depth > deepest) deepest = depth;
  }
  return deepest;
}
