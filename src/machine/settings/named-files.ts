// Files that a setting's file names in turn. Skiff notices their edits, and does not copy them.
import { dirname, resolve } from 'node:path';
import { parseYamlFile } from '../../kube/schema/yaml/file.ts';
import { decodeText } from '../../lib/fs/text-file.ts';
import { findSetting } from '../settings/table.ts';
import type { SettingValues } from '../settings/values.ts';
import { contentOf } from './content.ts';

/** In an AdmissionConfiguration, an AuthorizationConfiguration and a kubeconfig. */
const DOCUMENT_KEYS = ['path', 'kubeConfigFile'];
const OTHER_KEYS = ['certificate-authority', 'client-certificate', 'client-key'];
/** An admission plugin's file may name a kubeconfig, and that a certificate. */
const MAX_DEPTH = 3;
const MAX_FILES = 100;

function parse(path: string): unknown {
  try {
    return parseYamlFile(decodeText(contentOf(path) ?? Buffer.alloc(0))).value;
  } catch {
    // The server reports it.
    return undefined;
  }
}

function* entriesIn(value: unknown): Generator<[string, string]> {
  for (const [key, child] of typeof value === 'object' && value !== null ? Object.entries(value) : []) {
    if (typeof child === 'string') yield [key, child];
    else yield* entriesIn(child);
  }
}

function collect(file: string, depth: number, found: Set<string>): void {
  for (const [key, text] of entriesIn(parse(file))) {
    const path = resolve(dirname(file), text);
    if (!text || found.has(path) || found.size >= MAX_FILES || ![...DOCUMENT_KEYS, ...OTHER_KEYS].includes(key))
      continue;
    found.add(path);
    if (DOCUMENT_KEYS.includes(key) && depth < MAX_DEPTH) collect(path, depth + 1, found);
  }
}

/** By setting of a server whose paths are absolute. Only settings that have any. */
export function nestedFiles(server: SettingValues): Map<string, string[]> {
  const nested = new Map<string, string[]>();
  for (const [name, files] of server.byName) {
    const found = new Set<string>();
    if (findSetting('server', name)?.namesFiles) for (const file of files) collect(file, 1, found);
    if (found.size > 0) nested.set(name, [...found]);
  }
  return nested;
}

/** Undefined if there are none. */
export function describeNestedFiles(server: SettingValues): string | undefined {
  return (
    [...nestedFiles(server)]
      .map(([name, files]) => `${files.join(', ')} (named in the file of --${name})`)
      .join('; ') || undefined
  );
}
