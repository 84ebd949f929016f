// Generates faults from what a running machine has, so that a new file or process is covered without a change here.

import { shellQuote } from '../../src/lib/shell-quote.ts';
import type { Host } from '../support/hosts/host.ts';

export interface Fault {
  readonly name: string;
  /** Faults of one group are tried together first. */
  readonly group: string;
  readonly script: string;
  /** Puts back what is still damaged. Without it, the next fault needs a new cluster. */
  readonly undo?: string;
  /** What a message of `skiff status` must contain for `undo` to count as its remedy. */
  readonly clues: readonly string[];
}

/** Both are file systems of the test machine's own, so -xdev keeps the damage from the host's files. Volumes are the user's. */
const LIST_FILES = `find /var/lib/skiff /run/skiff /var/lib/skiff/agent/kubelet/pods/*/volumes/*projected/* -xdev \\
  \\( -path /var/lib/skiff/volumes -o -name '*~local-volume' \\) -prune -o ! -type d ! -fstype nsfs \\( -fstype ext4 -o -fstype tmpfs \\) -printf '%y %p\\n' || true`;
/** A pod may edit these, so their content is its own. */
const POD_WRITABLE = /etc-hosts$|\/sandboxes\//;
/** These are tried alone, since a group with one of them cannot heal. */
const NEEDS_REPAIR = /\.m?db$|\/blobs\/|\/fs\/bin\//;
/** Nothing can rebuild the store, so its faults begin with a backup. */
export const BACKUP_FILE = 'backup.tar.gz';
const GARBAGE = '{[damaged';

const kindOf = (path: string) =>
  path
    .replace(/[0-9a-f][0-9a-f-]{7,}|(?<=access-)\w+/g, '*')
    .replace(/(?<![a-z])\d[\d._]*\d|\b\d\b/g, '*')
    .replace('*.*', '*')
    .replace(/(\/builds|\/fs\/\w+|cni.plugins|container-logs|published)\/.*/, '$1/*');

/** A file keeps its inode, as after a fault of the disk. A running program cannot be written, and is replaced. */
const DAMAGE = {
  delete: 'rm -f "$f"',
  empty: ': >"$f" || install -m755 /dev/null "$f"',
  corrupt: `yes '${GARBAGE}' | head -c "$(stat -c%s "$f")" >garbage; dd if=garbage of="$f" conv=notrunc status=none || install -m755 garbage "$f"`,
};

async function fileFaults(host: Host): Promise<Fault[]> {
  const entries = (await host.sh(LIST_FILES)).split('\n').filter((line) => !line.includes('new-'));
  const kinds = [...Map.groupBy(entries, (line) => kindOf(line.slice(2)))].sort(([a], [b]) => a.localeCompare(b));
  return Object.entries(DAMAGE).flatMap(([verb, damage]) =>
    kinds.flatMap(([kind, lines]) => {
      // A write to a symlink would reach its target.
      const files = lines.filter((line) => verb === 'delete' || line.startsWith('f')).map((line) => line.slice(2));
      if (files.length === 0 || (verb !== 'delete' && POD_WRITABLE.test(kind))) return [];
      const each = (body: string) => `for f in ${files.map(shellQuote).join(' ')}; do ${body}; done`;
      const isDatabase = /\.m?db$/.test(kind);
      const undo = each(`if [ ! -e "$f" ]; then cp -a "saved$f" "$f"
        elif [ -f "$f" ] && [ ! -L "$f" ] && { [ ! -s "$f" ] || [ "$(head -c2 "$f")" = '{[' ]; }; then cat "saved$f" >"$f"; fi || true`);
      return {
        name: `${verb} ${kind}`,
        group: `${verb} ${NEEDS_REPAIR.test(kind) ? kind : (/.*(\/volumes|\/snapshots|\/sandboxes)/.exec(kind)?.[0] ?? kind.split('/').slice(0, -1).slice(0, 6).join('/'))}`,
        script:
          (kind.endsWith('data.mdb') ? `rm -f ${BACKUP_FILE}; skiff backup create --no-volumes ${BACKUP_FILE}\n` : '') +
          each(
            // The files of a pod that has just ended can go at any moment.
            `mkdir -p "saved\${f%/*}"; cp -aT --remove-destination "$f" "saved$f" || { [ -e "$f" ] && exit 1; continue; }; ${damage}`,
          ),
        ...(!isDatabase && { undo }),
        clues: files,
      };
    }),
  );
}

const PROCESS_KINDS = /(?:restart-loop|watchdog|supervisor|skiff-node)|\b(?:server|agent)\b(?!\/)/g;
const MIN_AGE_SECONDS = 3;

/** Those of the application are not Skiff's, and those that last a moment are gone before the signal. */
async function processFaults(host: Host): Promise<Fault[]> {
  const lines = (await host.sh('ps -wwe -o etimes=,pid=,comm=,args=')).split('\n').flatMap((line) => {
    const [, age, pid = '', program = '', args = ''] = /^ *(\d+) +(\d+) (\S+) +(.*)/.exec(line) ?? [];
    if (Number(age) < MIN_AGE_SECONDS) return [];
    if (/^(bash|cat|ps|sleep|httpd|runc.*)$/.test(program) || args.includes('httpd')) return [];
    const roles = /^(sh|node|MainThread|skiff)/.test(program) ? [...new Set(args.match(PROCESS_KINDS))] : [];
    return { pid, kind: [...new Set([program.replace('MainThread', 'node'), ...roles])].join(' ') };
  });
  return [...Map.groupBy(lines, ({ kind }) => kind)].flatMap(([kind, processes]) =>
    ['KILL', 'STOP'].map((signal) => {
      const [name, pids] = [`${signal.toLowerCase()} ${kind}`, processes.map(({ pid }) => pid).join(' ')];
      return {
        name,
        group: name,
        script: `kill -${signal} ${pids} || true`,
        undo: `kill -CONT ${pids} || true`,
        clues: [],
      };
    }),
  );
}

const FILL = { blocks: 'cat /dev/zero >all; sync -f .; cat /dev/zero >>all', inodes: 'seq 30000 | xargs touch' };

const fillFaults = ['/var/lib', '/run'].flatMap((dir) =>
  Object.entries(FILL).map(([what, fill]) => {
    const name = `fill the ${what} of ${dir}`;
    const script = `mkdir ${dir}/filler; (cd ${dir}/filler || exit; ${fill}) 2>/dev/null || true`;
    return { name, group: name, script, undo: `rm -rf ${dir}/filler`, clues: [`free in ${dir}`] };
  }),
);

export const faultsOf = async (host: Host): Promise<Fault[]> => [
  ...fillFaults,
  ...(await processFaults(host)),
  ...(await fileFaults(host)),
];
