import { Command } from 'commander';
import type { KubeObject } from '../../api/resource.ts';
import { dataDirOption } from './lifecycle.ts';

export function diagnosticsCommand(): Command {
  return new Command('diagnostics')
    .description('Write an archive of logs, settings, objects and node state for a bug report, with secrets redacted')
    .argument('<file>', 'Archive to create, such as diagnostics.tar.gz')
    .option(...dataDirOption)
    .action(async (file: string, { dataDir }: { dataDir: string }) => {
      const [{ writeDiagnostics }, { objectProblem }, { isCurrent }] = await Promise.all([
        import('../../cluster/diagnostics/diagnostics.ts'),
        import('../../dashboard/model/object-problem.ts'),
        import('../../dashboard/model/problem.ts'),
      ]);
      const problemOf = (object: KubeObject) => {
        const problem = objectProblem(object);
        return problem && isCurrent(problem, Date.now())
          ? `${problem.reason}: ${problem.cause} ${problem.remedy ?? ''}`
          : undefined;
      };
      const summary = await writeDiagnostics(file, { dataDir, problemOf });
      // A connection to a frozen server or runtime would keep the process alive.
      process.stdout.write(`${summary}Wrote ${file}. Look through it before you share it.\n`, () => process.exit(0));
    });
}
