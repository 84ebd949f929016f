import { Helm } from '../../kube/helm/helm.ts';
import { type Workspace, withWorkspace } from '../../kube/helm/workspace.ts';
import { untilAborted } from '../../lib/async/until-aborted.ts';
import { findProgram } from '../../lib/process/find-program.ts';
import { downloadedHelm } from './helm-download.ts';

/** Helm's memory limit in KiB, since a template or a download can grow without bound. */
const MAX_DATA_SEGMENT = 2 << 20;
/** In blocks of 512 bytes. */
const MAX_FILE_SIZE = 512 << 10;
/** The largest output is a release's manifest. */
const MAX_OUTPUT_BYTES = 16 << 20;

const launcher = [
  '/bin/sh',
  '-c',
  `{ ulimit -d ${MAX_DATA_SEGMENT}; ulimit -f ${MAX_FILE_SIZE}; } 2>/dev/null; exec "$@"`,
  'sh',
];

/**
 * Helm with an empty home and nothing of the server's environment, so it has no plugins, credential helpers,
 * repositories, logins or kubeconfig.
 */
export function withSandboxedHelm<T>(
  signal: AbortSignal,
  work: (helm: Helm, home: Workspace) => Promise<T>,
): Promise<T> {
  return withWorkspace(async (home) => {
    const env = { HOME: home.dir, TMPDIR: home.dir, PATH: '/nonexistent' };
    const program = findProgram('helm') ?? (await untilAborted(downloadedHelm(process.env), signal));
    const options = { env, cwd: home.dir, signal, launcher, maxOutputBytes: MAX_OUTPUT_BYTES };
    return work(await Helm.find(options, program), home);
  });
}
