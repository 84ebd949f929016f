/** Fields from the type model, which reach the combinations that the other generators do not know. */

import type { Pod } from '../../../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../../../src/kube/api/machinery/resource.ts';
import { modelOf } from '../../../src/kube/api/model.ts';
import { isJsonObject } from '../../../src/kube/schema/json/json.ts';
import { Editor, withoutEmpty } from '../../differential/edits.ts';
import { PEER_MINOR } from '../known.ts';
import type { World } from './world.ts';

const EDITS = 8;
const focuses = [
  /^spec\./,
  /^spec\.(affinity|tolerations|topologySpreadConstraints|nodeSelector)/,
  /^spec\.(volumes|overhead|resources|hostNetwork|\w*[cC]ontainers(\.\d+\.(resources|ports|restartPolicy).*)?$)/,
];

export type IsValid = (pod: Draft<Pod>) => Promise<boolean>;

export async function withRandomFields(world: World, template: Draft<Pod>, isValid: IsValid): Promise<Draft<Pod>> {
  if (!world.has('randomFields')) return template;
  const schema = modelOf(PEER_MINOR).type('core/v1.PodTemplateSpec');
  const editor = new Editor(world.chance, schema, new Map());
  // The harness follows a pod by these, and needs a victim of preemption to stay until it ends it.
  const fixed = {
    schedulerName: template.spec?.schedulerName,
    nodeName: undefined,
    terminationGracePeriodSeconds: undefined,
  };
  let pod = template;
  for (let n = 0; n < EDITS; n++) {
    const edited = withoutEmpty(schema, editor.edit(pod, world.chance.pick(focuses)));
    if (!isJsonObject(edited) || !isJsonObject(edited.spec)) continue;
    const candidate = { metadata: template.metadata, spec: { ...edited.spec, ...fixed } };
    if (await isValid(candidate)) pod = candidate;
  }
  return pod;
}
