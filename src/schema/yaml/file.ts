import { ConfigurationError } from '../../utils/configuration-error.ts';
import { hasInvalidBytes, INVALID_BYTES, readTextFile } from '../../utils/text-file.ts';
import { lineOfScalar, lineOfSyntaxError } from './locate.ts';
import { type ParsedYaml, parseYaml, YamlError } from './parse.ts';

/**
 * Reads the first document of a YAML or JSON file as Kubernetes does (YAML 1.1); null if it is empty. Duplicate keys
 * are refused. Throws a one-line ConfigurationError with flag, file, line and cause.
 */
export function readYamlFile(path: string, flag: string): unknown {
  try {
    const { value, repeated } = parseYamlFile(readTextFile(path, flag));
    if (repeated.length > 0) throw new YamlError(repeated.join(', '));
    return value;
  } catch (error) {
    if (error instanceof YamlError) throw new ConfigurationError(`${flag}: ${path}: ${error.message}`);
    throw error;
  }
}

/** `parseYaml` for the text of a file, which may hold secrets: a YamlError has line and cause, and quotes no value. */
export function parseYamlFile(text: string): ParsedYaml {
  let parsed: ParsedYaml;
  try {
    parsed = parseYaml(text);
  } catch (error) {
    throw error instanceof YamlError ? new YamlError(describe(error, text)) : error;
  }
  const line = hasInvalidBytes(text) ? lineOfScalar(text, hasInvalidBytes) : undefined;
  if (line !== undefined) throw new YamlError(`line ${line}: ${INVALID_BYTES}`);
  return parsed;
}

/** Replacements for the parser's messages that quote the source or give no remedy. */
const causes: readonly (readonly [RegExp, string])[] = [
  [/^unknown anchor/, 'unknown anchor: quote a value that starts with "*"'],
  [/^anchor /, 'an anchor contains itself'],
  [/^cannot decode/, 'a value does not match its tag'],
  [/^(invalid|unsupported) map key/, 'a mapping key is not a string: quote it, or fill in the {{ placeholder }}'],
  [/cannot start any token/, 'unexpected character: indent with spaces, and quote a value that starts with @, ` or %'],
];

function describe({ message }: YamlError, text: string): string {
  const [, reported, cause = message] =
    /^error converting YAML to JSON: (?:yaml: )?(?:line (\d+): )?(.*)/.exec(message) ?? [];
  // Kubernetes' messages omit the line or are off by one.
  const line = lineOfSyntaxError(text) ?? reported;
  const safe = causes.find(([pattern]) => pattern.test(cause))?.[1] ?? cause;
  return `${line === undefined ? '' : `line ${line}: `}invalid YAML: ${safe}`;
}
