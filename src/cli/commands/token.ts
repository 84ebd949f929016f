import { Command, Option } from 'commander';
import { defaultDataDir } from '../../cluster/data-dir/paths.ts';
import { table } from '../table.ts';
import { parseWait } from '../usage-error.ts';

export function tokenCommand(): Command {
  const token = new Command('token').description('Manage the tokens that join nodes and servers');
  const dataDir = ['--data-dir <dir>', 'where the cluster keeps everything', defaultDataDir] as const;
  token
    .command('create')
    .description('Create a token and print the command that joins a machine with it')
    .addOption(
      new Option('--role <role>', 'what the machine joins as; a server needs a cluster on etcd')
        .choices(['agent', 'server'])
        .default('agent'),
    )
    .option(
      '--ttl <duration>',
      'lifetime (default: 24h for agents, 15m for servers); 0 never expires, for agents only',
      parseWait,
    )
    .option('--description <text>', 'what it is for', '')
    .option(...dataDir)
    .action(async (options: CreateFlags) => console.log(await joinCommand(options)));
  token
    .command('list')
    .description('List tokens, without their secrets')
    .option(...dataDir)
    .action(async (options: { readonly dataDir: string }) => {
      const { listTokens } = await import('../../cluster/join/tokens.ts');
      const rows = (await listTokens(options.dataDir)).map(({ id, expires, description }) => [
        id,
        expires === undefined ? 'never' : new Date(expires).toISOString(),
        description,
      ]);
      console.log(table([['ID', 'EXPIRES', 'DESCRIPTION'], ...rows]));
    });
  token
    .command('delete')
    .description('Delete a token; machines that joined with it stay')
    .argument('<id>')
    .option(...dataDir)
    .action(async (id: string, options: { readonly dataDir: string }) => {
      const { deleteToken } = await import('../../cluster/join/tokens.ts');
      await deleteToken(options.dataDir, id);
      console.log(`Deleted ${id.split('.')[0]}.`);
    });
  return token;
}

interface CreateFlags {
  readonly dataDir: string;
  readonly role: 'agent' | 'server';
  readonly ttl?: number;
  readonly description: string;
}

async function joinCommand({ dataDir, role, ttl, description }: CreateFlags): Promise<string> {
  if (role === 'server') {
    const { createServerToken } = await import('../../cluster/ha/server-token.ts');
    return createServerToken(dataDir, { ttl: ttl ?? 15 * 60_000, description });
  }
  const { createToken } = await import('../../cluster/join/tokens.ts');
  return (await createToken(dataDir, { ttl: ttl ?? 86_400_000, description })).command;
}
