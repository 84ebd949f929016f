import { loadKubeconfig } from '../../../client/http/kubeconfig.ts';
import { printLogs } from '../../../compose/run/logs.ts';
import type { LogsFlags } from '../commands/logs.ts';
import { projectNameOf } from '../project.ts';
import { connected, kubeconfigOf } from '../session.ts';

export async function logs(given: LogsFlags, words: readonly string[]): Promise<void> {
  // "-f" is --follow here, as in Docker Compose, but --file on the other subcommands.
  const { files = [], services = [] } = Object.groupBy(words, (word) =>
    given.follow && /\.ya?ml$/.test(word) ? 'files' : 'services',
  );
  const follow = files.length === 0 ? given.follow : process.argv.includes('--follow');
  const flags = files.length === 0 ? given : { ...given, file: [...(given.file ?? []), ...files] };
  const closed = new AbortController();
  const write = (bytes: Buffer) =>
    new Promise<void>((resolve) =>
      process.stdout.write(bytes, (error) => {
        if (error) closed.abort();
        resolve();
      }),
    );
  await connected(flags, projectNameOf(flags), async (session) => {
    const options = {
      services,
      follow: follow ?? false,
      tail: flags.tail,
      timestamps: flags.timestamps ?? false,
      write,
      signal: closed.signal,
    };
    await printLogs(session, loadKubeconfig(await kubeconfigOf(flags)), options).catch((error: unknown) => {
      if (!closed.signal.aborted) throw error;
    });
  });
}
