import { Command } from 'commander';
import type { AgentOptions } from '../../cluster/agent/agent.ts';
import { defaultDataDir } from '../../cluster/data-dir/paths.ts';
import { registryOptions } from '../flags/registries.ts';
import { listOption, logLevelOption } from '../flags/values.ts';

export function agentCommand(): Command {
  const command = new Command('agent')
    .description('Run a node in the foreground: kubelet, service proxy, pod network, DNS')
    .option('--data-dir <dir>', 'where the node keeps everything', defaultDataDir)
    .option('--server <url>', 'the API server, with --token')
    .option(
      '--token <token>',
      'a token of "skiff token create", with which this machine joins; or a bearer token of a node',
    )
    .option('--ca-cert-hash <hash>', 'by what the cluster is known: "sha256:...", from "skiff token create"')
    .option('--certificate-authority <file>', 'certificate authority of the API server, with --server')
    .option('--kubeconfig <file>', 'server and credentials; default: node.kubeconfig in the data directory')
    .option('--node-name <name>', 'name of this node (default: the host name)')
    .option('--node-ip <address>', 'address of this node (default: the one of the default route)')
    .option('--container-runtime-endpoint <socket>', 'a CRI socket to use instead of a containerd of its own')
    .option('--resolv-conf <file>', "resolvers for pods and cluster DNS (default: the host's)")
    .addOption(
      listOption(
        '--allowed-unsafe-sysctls <names>',
        'unsafe sysctls that pods may set, such as "kernel.msg*,net.core.somaxconn"',
      ),
    )
    .option('--cluster-cidr <cidr>', 'addresses of pods', '10.244.0.0/16')
    .option('--service-cluster-ip-range <cidr>', 'addresses of services', '10.96.0.0/16')
    .addOption(logLevelOption())
    .action(async (options: AgentOptions & { readonly logLevel: string }) => {
      const { runAgent } = await import('../../cluster/run.ts');
      await runAgent(options);
    });
  for (const option of registryOptions()) command.addOption(option);
  return command;
}
