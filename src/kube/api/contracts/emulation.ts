import type { Pod } from '../core/v1.gen.ts';

/** On a Node whose kernel runs the programs of another architecture: "amd64" or "arm64". */
export const EMULATED_ARCH_LABEL = 'skiff.dev/emulated-arch';

/** A pod that requires the label gets that variant of a multi-platform image. */
export function emulationOf({ spec }: Pick<Pod, 'spec'>): string | undefined {
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  const [first, ...others] = terms.map(({ matchExpressions = [] }) => {
    const values = matchExpressions.find(
      ({ key, operator }) => key === EMULATED_ARCH_LABEL && operator === 'In',
    )?.values;
    return values?.length === 1 ? values[0] : undefined;
  });
  return spec.nodeSelector?.[EMULATED_ARCH_LABEL] ?? (others.every((one) => one === first) ? first : undefined);
}

/** Continues the remedy for an image that no node can run. `platform` is like "linux/amd64". */
export const orEmulate = (platform = ''): string =>
  /^linux\/(amd|arm)64$/.test(platform)
    ? ', or install an emulator (on Debian: qemu-user-static) and restart the node'
    : '';
