import type { Command, Option } from 'commander';
import { listOption } from '../../component-base/cli/values.ts';

export const featureGatesOption = (): Option =>
  listOption('--feature-gates <list>', 'Feature gates to set, such as GenericWorkload=true');

/** kube-apiserver's flags for feature gates and API versions. */
export function addFeatureFlags(command: Command): Command {
  return command
    .optionsGroup('Features:')
    .addOption(featureGatesOption())
    .addOption(listOption('--runtime-config <list>', 'API versions to enable or disable, such as api/alpha=true'));
}
