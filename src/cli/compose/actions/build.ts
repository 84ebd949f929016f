import { buildOrder } from '../../../compose/images/decide.ts';
import { buildOptionsOf } from '../../flags/build.ts';
import type { ComposeBuildFlags } from '../commands/build.ts';
import { buildImages } from '../shared/images.ts';
import { loadServices } from '../shared/project.ts';

export async function build(flags: ComposeBuildFlags, named: readonly string[]): Promise<void> {
  const targets = buildOrder(loadServices(flags, named, flags.withDependencies).services);
  if (targets.length > 0) await buildImages(flags.dataDir, targets, buildOptionsOf(flags));
  else console.error('Warning: none of the services has "build"');
}
