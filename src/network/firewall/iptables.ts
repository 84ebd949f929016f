import { CommandError, type Run } from '../../dataplane/run.ts';

export type IptablesProgram = 'iptables-nft' | 'iptables-legacy';

/** The lines of `iptables -S`. Undefined if the backend is not installed, lacks the table or cannot parse it. */
export async function listIptables(run: Run, program: IptablesProgram, table: string): Promise<string[] | undefined> {
  try {
    // Listing a legacy table creates it, and iptables-nft then warns about that on every call.
    if (program === 'iptables-legacy' && !(await run('cat', [LEGACY_TABLES])).split('\n').includes(table)) return;
    return (await run(program, ['-w', '5', '-t', table, '-S'])).split('\n').filter((line) => line.startsWith('-'));
  } catch (error) {
    if (error instanceof CommandError && (error.missing || error.code === 1)) return undefined;
    throw error;
  }
}

/** Lists the tables that iptables-legacy has loaded in the reader's network namespace. */
export const LEGACY_TABLES = '/proc/net/ip_tables_names';

/** Applies commands ("-D INPUT ...") to one table in one transaction. */
export async function applyIptables(
  run: Run,
  program: IptablesProgram,
  table: string,
  commands: readonly string[],
): Promise<void> {
  if (commands.length === 0) return;
  await run(`${program}-restore`, ['--wait=5', '--noflush'], `*${table}\n${commands.join('\n')}\nCOMMIT\n`);
}

/** The command that deletes a listed rule. */
export const deletion = (rule: string): string => rule.replace(/^-A/, '-D');
