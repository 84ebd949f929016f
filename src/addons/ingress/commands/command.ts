import { type Command, Option } from 'commander';
import type { CommandHost } from '../../../kube/component-base/addon-cli.ts';
import { outputOption, repeatedOption } from '../../../kube/component-base/cli/values.ts';
import { DIALECTS } from '../v1/classes/class.ts';

const CHECK_HELP = `
Exits with 1 if an Ingress differs or is refused. With files, no cluster is needed.

Examples:
  skiff ingress check --context production
  skiff ingress check manifests/
  helm template shop ./chart | skiff ingress check - --fail-on refused`;

const SERVE_HELP = `
Examples:
  skiff ingress serve nginx
  skiff ingress serve traefik --default
  skiff ingress serve public --like nginx
  skiff ingress serve nginx-internal --allow-from 10.0.0.0/8`;

const HAND_OVER_HELP = `
The other controller gets the class skiff with its Ingresses, and Skiff frees ports 80 and 443.
If Skiff serves the class in its place, run this before you install the controller.
Uninstalling the controller, or "skiff ingress serve skiff", undoes it.

Examples:
  skiff ingress hand-over
  skiff ingress hand-over traefik`;

export function defineIngress(ingress: Command, host: CommandHost): void {
  const like = (description: string) => new Option('--like <controller>', description).choices(DIALECTS);
  ingress.description(
    'Check and serve Ingresses that were written for ingress-nginx or Traefik, or hand over to these',
  );
  host
    .addClusterFlags(ingress.command('check'))
    .description('Show for each Ingress whether it works on Skiff, differs or is refused, and why')
    .argument('[files...]', 'Manifests, folders of them, or - for standard input (default: the cluster)')
    .addOption(repeatedOption('-f, --filename <file>', 'Another spelling of a file operand (repeatable)'))
    .option('-n, --namespace <name>', 'Namespace to check (default: all); in files, that of objects without one')
    .addOption(new Option('-A, --all-namespaces', 'Check all namespaces').conflicts('namespace').hideHelp())
    .addOption(like('Controller that the Ingresses were written for (default: by their class)'))
    .addOption(
      new Option('--fail-on <verdict>', 'Mildest verdict that makes the exit code 1')
        .choices(['differs', 'refused', 'never'])
        .default('differs'),
    )
    .addOption(outputOption())
    .addHelpText('after', CHECK_HELP)
    .action(async (files, flags, command) => (await import('./check.ts')).check(host, files, flags, command));
  host
    .addClusterFlags(ingress.command('serve'))
    .description('Serve an ingress class with the defaults and matching rules of ingress-nginx or Traefik')
    .argument('<class>', 'Name of the IngressClass to create')
    .addOption(like("Controller whose behaviour the class gets (default: by the class's name)"))
    .option('--default', 'Make it the class of new Ingresses that name none')
    .option('--allow-from <cidrs>', 'Admit only clients from these comma-separated ranges, as for an internal class')
    .option('--force', "Serve despite a removed controller's addresses or global restrictions")
    .addHelpText('after', SERVE_HELP)
    .action(async (name, flags) => (await import('./serve.ts')).serve(host, name, flags));
  host
    .addClusterFlags(ingress.command('hand-over'))
    .description("Let another ingress controller serve Skiff's Ingresses on ports 80 and 443")
    .argument('[class]', "The other controller's IngressClass (default: the only one)")
    .option('--force', 'Hand over despite annotations that the other controller would ignore')
    .addHelpText('after', HAND_OVER_HELP)
    .action(async (name, flags) => (await import('./hand-over.ts')).handOver(host, name, flags));
}
