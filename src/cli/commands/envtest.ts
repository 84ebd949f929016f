import { Command } from 'commander';

/** For operator tests: see examples/envtest-go. */
export function envtestCommand(): Command {
  const command = new Command('envtest').description("Provide an API server for controller-runtime's envtest");
  command
    .command('path')
    .description('Create a directory for KUBEBUILDER_ASSETS and print its path')
    .option('--dir <dir>', 'Directory to create (default: in the user cache directory)')
    .action(async (options: { readonly dir?: string }) => {
      const { ensureAssets } = await import('../../envtest/assets.ts');
      const script = process.argv[1] ?? '';
      console.log(ensureAssets({ dir: options.dir, node: process.execPath, script, env: process.env }));
    });
  for (const [name, description] of [
    ['kube-apiserver', 'Run the test API server'],
    ['etcd', 'Run a stub that answers etcd health checks'],
  ] as const) {
    command
      .command(`${name} [flags...]`, { hidden: true })
      .description(description)
      .helpOption(false)
      .action(async (flags: readonly string[]) => {
        const { runEtcdStub, runTestApiServer } = await import('../../envtest/run.ts');
        if (name === 'etcd') await runEtcdStub(flags);
        else await runTestApiServer(flags, process.env);
      });
  }
  return command;
}
