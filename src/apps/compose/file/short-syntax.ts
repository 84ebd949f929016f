// The one-line forms of ports and volumes, as their long forms.
import { ComposeError, mappingAt, type Place, type Tree, type Warn } from './tree.ts';

const PORT = /^(?:(?:(?:\[([^\]]+)\]|([^[\]]*)):)?(\d+(?:-\d+)?|):)?(\d+(?:-\d+)?)(?:\/(\w+))?$/;
const MAX_RANGE = 1000;

/** "80" or "8000-8010" as numbers. */
export function portRange(text: string, at: Place): number[] {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (!(first >= 1 && first <= last && last <= 65535))
    throw new ComposeError(at, `"${text}" is not a port or a range of ports from 1 to 65535`);
  if (last - first >= MAX_RANGE)
    throw new ComposeError(at, `a range has at most ${MAX_RANGE} ports: split it, or use "network_mode: host"`);
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** [[HOST_IP:]PUBLISHED:]TARGET[/PROTOCOL] */
export function longPorts(text: string, at: Place): Tree[] {
  const [, bracketed, address = bracketed, published, target, protocol] = PORT.exec(text) ?? [];
  if (target === undefined) throw new ComposeError(at, `"${text}" is not [[HOST_IP:]PUBLISHED:]TARGET[/PROTOCOL]`);
  const targets = portRange(target, at);
  const sources = published && published !== '0' ? portRange(published, at) : undefined;
  if (sources && targets.length > 1 && sources.length !== targets.length)
    throw new ComposeError(at, `the two ranges of "${text}" must have the same length`);
  return targets.map((port, i) =>
    mappingAt(at, {
      host_ip: address || undefined,
      published: sources && (targets.length > 1 ? String(sources[i]) : published),
      target: String(port),
      protocol: protocol?.toLowerCase(),
    }),
  );
}

const PROPAGATION = /^r?(private|shared|slave)$/;
const VOLUME_OPTION = /^(r[ow]|[zZ]|nocopy|cached|delegated|consistent)$/;

/** [SOURCE:]TARGET[:OPTIONS] */
export function longVolume(text: string, at: Place, warn: Warn, onWindows = false): Tree {
  // "c:/data" and "c:/data:ro" mount the volume c.
  const hasDrive = /^[a-z]:(\\|\/[^:]*:\/)/i.test(text) && (onWindows || text[2] === '\\');
  if (hasDrive && !onWindows) throw new ComposeError(at, 'a Windows path cannot be mounted: use a relative path');
  const [source = '', target, flags, ...extra] = text.split(hasDrive ? /(?<!^.):/ : ':');
  if (target === undefined) return mappingAt(at, { type: 'volume', target: source });
  if (!source || !target || extra.length > 0) throw new ComposeError(at, `"${text}" is not [SOURCE:]TARGET[:OPTIONS]`);
  const options = flags?.split(',') ?? [];
  const unknown = options.find((option) => !VOLUME_OPTION.test(option) && !PROPAGATION.test(option));
  if (unknown !== undefined) warn(at, `"${unknown}" is not a volume option, such as ro or rw, so it is ignored`);
  const common = { source, target, read_only: options.includes('ro') ? 'true' : undefined };
  if (!hasDrive && !/^[./~]/.test(source)) {
    const volume = options.includes('nocopy') ? mappingAt(at, { nocopy: 'true' }) : undefined;
    return mappingAt(at, { type: 'volume', ...common, volume });
  }
  const label = options.find((option) => /^z$/i.test(option));
  const bind = mappingAt(at, {
    create_host_path: 'true',
    propagation: options.find((option) => PROPAGATION.test(option)),
    selinux: label && { at: { ...at, path: `${at.path}.bind.selinux` }, value: label },
  });
  return mappingAt(at, { type: 'bind', ...common, bind });
}
