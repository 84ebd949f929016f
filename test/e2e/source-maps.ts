import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const dist = join(import.meta.dirname, '../../dist');

interface SourceMap {
  readonly sources?: string[];
  readonly sections?: { readonly offset: { readonly line: number }; readonly map: SourceMap }[];
}

/** `file` is relative to dist. */
export const readMap = (file: string) => JSON.parse(readFileSync(join(dist, file), 'utf8'));

/** With `lines`, only the sections of an index map that start on one of them count. */
export const sourcesOf = ({ sources, sections = [] }: SourceMap, lines?: ReadonlySet<number>): string[] =>
  sources ?? sections.filter(({ offset }) => lines?.has(offset.line) ?? true).flatMap(({ map }) => sourcesOf(map));
