// Finds a project's files, variables and name, as Docker Compose does.
import { basename, dirname, join, resolve } from 'node:path';
import { parseEnvFile } from './env-file.ts';
import { displayPath, type Host, reading } from './host.ts';
import { interpolate, type Lookup } from './interpolate.ts';
import { entriesOf, type Place, type Tree, textOf, type Warn } from './tree.ts';
import { parseTrees } from './yaml.ts';

export interface ProjectOptions {
  readonly files?: readonly string[];
  readonly envFiles?: readonly string[];
  readonly projectName?: string;
  readonly projectDirectory?: string;
}

export interface ProjectSource {
  readonly name: string;
  readonly directory: string;
  /** In merge order, not yet interpolated. */
  readonly documents: readonly Tree[];
  readonly lookup: Lookup;
}

const FILE_NAMES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const OVERRIDE_NAMES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

export function locateProject(options: ProjectOptions, host: Host, warn: Warn): ProjectSource {
  const absolute = (path: string) => (path === '-' ? path : resolve(host.cwd, path));
  const envFiles = (options.envFiles ?? (host.env.COMPOSE_ENV_FILES || undefined)?.split(','))?.map(absolute);
  const outer: Lookup = (name) => (Object.hasOwn(host.env, name) ? host.env[name] : undefined);
  const start = absolute(options.projectDirectory ?? '.');
  const listed =
    options.files ??
    withEnvFiles(outer, envFiles, start, host, () => {})('COMPOSE_FILE')
      ?.split(':')
      .filter(Boolean);
  const files = listed?.length ? listed.map(absolute) : defaultFiles(start, host);
  const [first = '-'] = files;
  const directory = options.projectDirectory !== undefined || first === '-' ? start : dirname(first);
  // Without -f, the .env of the working directory comes before that of a project in another directory.
  const hasTwo = !options.files && !envFiles && directory !== start;
  const nearest = hasTwo ? withEnvFiles(outer, undefined, start, host, warn) : outer;
  const lookup = withEnvFiles(nearest, envFiles, directory, host, warn);
  // Earlier releases did not read that file, and another name would be another project, with empty volumes.
  const nameLookup = hasTwo ? withEnvFiles(outer, undefined, directory, host, () => {}) : lookup;
  const documents = files.flatMap((file) => readDocuments(file, undefined, host));
  const written = documents.flatMap((document) => entriesOf(document).get('name') ?? []).at(-1);
  const derivedName = () => {
    const text = (written && interpolate(textOf(written), written.at, nameLookup, warn)) || basename(directory);
    // The error then quotes what the user wrote.
    return cleanName(text) || text;
  };
  const name = checkProjectName(options.projectName ?? (nameLookup('COMPOSE_PROJECT_NAME') || derivedName()));
  const unused = options.projectName === undefined && lookup('COMPOSE_PROJECT_NAME');
  if (unused && unused !== name)
    warn(
      { file: '.env', line: 1, path: 'COMPOSE_PROJECT_NAME' },
      `the project is "${name}", since this file is not in its directory: use -p, or export the variable`,
    );
  return {
    name,
    directory,
    documents,
    lookup: (variable) => (variable === 'COMPOSE_PROJECT_NAME' ? name : lookup(variable)),
  };
}

class NoComposeFileError extends Error {}

/** The name that -p gives, or COMPOSE_PROJECT_NAME where there is no Compose file to read. */
export function givenProjectName(options: ProjectOptions, host: Host): string | undefined {
  const name = host.env.COMPOSE_PROJECT_NAME;
  if (options.projectName !== undefined || !name) return options.projectName;
  try {
    locateProject(options, host, () => {});
  } catch (error) {
    if (error instanceof NoComposeFileError) return name;
  }
  return undefined;
}

const cleanName = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+|[_-]+$/g, '');

export function checkProjectName(name: string): string {
  if (/^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?$/.test(name)) return name;
  throw new Error(
    `"${name}" is not a project name: give -p up to 63 lowercase letters and digits, with "-" or "_" between them`,
  );
}

function defaultFiles(start: string, host: Host): string[] {
  for (let directory = start; ; directory = dirname(directory)) {
    const find = (names: readonly string[]) =>
      names.map((name) => join(directory, name)).find((path) => host.kindOf(path));
    const [file, override] = [find(FILE_NAMES), find(OVERRIDE_NAMES)];
    if (file) return override ? [file, override] : [file];
    if (directory === dirname(directory))
      throw new NoComposeFileError(`no compose.yaml or docker-compose.yml in ${start} or above: name a file with -f`);
  }
}

/** Adds the variables of `files`, by default the directory's `.env`. Those of `outer` win. */
export function withEnvFiles(
  outer: Lookup,
  files: readonly string[] | undefined,
  directory: string,
  host: Host,
  warn: Warn,
): Lookup {
  const variables = new Map<string, string>();
  const lookup: Lookup = (name) => outer(name) ?? variables.get(name);
  // A Python virtual environment may have that name too.
  for (const file of files ?? [join(directory, '.env')].filter((path) => host.kindOf(path) === 'file')) {
    const text = reading(host, file, undefined, host.readText);
    for (const [name, value] of parseEnvFile(text, displayPath(host, file), lookup, warn)) variables.set(name, value);
  }
  return lookup;
}

export function readDocuments(file: string, from: Place | undefined, host: Host): Tree[] {
  return parseTrees(reading(host, file, from, host.readText), displayPath(host, file));
}
