// The settings of a running process, for its /flagz. No I/O.
import type { Flags } from '../../kube/component-base/inspect/pages.ts';
import { formatDuration } from '../../kube/schema/scalars/duration.ts';
import type { Setting } from './model/setting.ts';
import { camelCase } from './table.ts';

/** Each setting's value or else its default, written as Go does. Other options, such as a join token, are left out. */
export function effectiveFlags(settings: readonly Setting[], options: object): Flags {
  const given = new Map<string, unknown>(Object.entries(options));
  return Object.fromEntries(
    settings.map((setting) => [setting.name, textOf(setting, given.get(camelCase(setting.name)))]),
  );
}

/** Some defaults are descriptions for the help, which a script would take for values. */
function defaultOf({ type, default: byDefault = '' }: Setting): string {
  const literal = /\s|^any$/.test(byDefault) ? '' : byDefault;
  return type.isRepeatable ? `[${literal}]` : literal || (type.json === 'boolean' && !byDefault ? 'false' : '');
}

function textOf(setting: Setting, value: unknown): string {
  if (value === undefined) return defaultOf(setting);
  if (Array.isArray(value)) return `[${value.join()}]`;
  const isDuration = setting.type.value === 'duration' && typeof value === 'number';
  return isDuration ? formatDuration(BigInt(Math.round(value * 1e6))) : String(value);
}
