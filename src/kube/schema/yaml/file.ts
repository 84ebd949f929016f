import { isCollection, parseAllDocuments } from 'yaml';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { hasInvalidBytes, INVALID_BYTES, readTextFile } from '../../../lib/fs/text-file.ts';
import { YamlSyntaxError } from './error.ts';
import { lineOfScalar } from './locate.ts';
import { type ParsedYaml, parseYaml, YamlError } from './parse.ts';
import { causeOfError, misreadSpace } from './pasted.ts';

/**
 * Reads the first document of a YAML or JSON file as Kubernetes does (YAML 1.1); null if it is empty. Duplicate keys
 * are rejected. Throws a one-line ConfigurationError with flag, file, line and cause.
 */
export const readYamlFile = (path: string, flag: string): unknown =>
  parseYamlText(readTextFile(path, flag), `${flag}: ${path}`);

/** The same for text that has been read. Errors begin with `source`. */
export function parseYamlText(text: string, source: string): unknown {
  try {
    const { value, repeated } = parseYamlFile(text);
    if (repeated.length > 0) throw new YamlError(repeated.join(', '));
    return value;
  } catch (error) {
    if (error instanceof YamlError) throw new ConfigurationError(`${source}: ${error.message}`);
    throw error;
  }
}

/** `parseYaml` for the text of a file, which may hold secrets: a YamlError has line and cause, and quotes no value. */
export function parseYamlFile(text: string): ParsedYaml {
  let parsed: ParsedYaml;
  try {
    parsed = parseYaml(text);
  } catch (error) {
    if (!(error instanceof YamlSyntaxError)) throw error;
    const { line, remedy } = causeOfError(text, error.line) ?? { line: error.line, remedy: error.reason };
    throw new YamlError(`line ${line}: invalid YAML: ${remedy}`);
  }
  const misread = misreadSpace(text);
  if (misread) throw new YamlError(`line ${misread.line}: ${misread.remedy}`);
  const line = hasInvalidBytes(text) ? lineOfScalar(text, hasInvalidBytes) : undefined;
  if (line !== undefined) throw new YamlError(`line ${line}: ${INVALID_BYTES}`);
  return parsed;
}

/** The readers stop after the first document, so a later one would be silently lost. */
export const hasSeveralDocuments = (text: string): boolean =>
  parseAllDocuments(text)
    .slice(1)
    .some(({ contents }) => isCollection(contents));
