// Brings the data of all claims to their nodes before a restore changes anything that runs.
import { randomUUID } from 'node:crypto';
import { isSimulated } from '../../../kube/api/contracts/simulated-usage.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { NodeVolumes, type Workspace } from '../../../node/volumes/exports.ts';
import { claimKey, type RestoreRequest, type VolumeSource } from '../model/request.ts';
import type { FillStep } from './plan-claims.ts';

interface Step extends Pick<FillStep, 'from' | 'layout'> {
  readonly node: Pick<FillStep['node'], 'metadata'>;
}

/** Runs `work` with a source that fills each claim by a rename. */
export async function withStagedVolumes<T>(
  { volumes, access, signal, say }: Pick<RestoreRequest, 'volumes' | 'access' | 'signal' | 'say'>,
  steps: readonly Step[],
  work: (staged: VolumeSource) => Promise<T>,
): Promise<T> {
  const workspaces = new Map<string, Workspace | undefined>();
  const switches = new Map<string, (directory: string) => Promise<string | undefined>>();
  async function stage({
    from,
    layout,
    node: {
      metadata: { name: node },
    },
  }: Step): Promise<void> {
    const agent = new NodeVolumes({ ...access, signal }, node);
    if (!workspaces.has(node)) workspaces.set(node, await agent.openWorkspace());
    const workspace = workspaces.get(node)?.id;
    if (!workspace)
      return say(
        `Warning: node ${node} has an older Skiff, so ${claimKey(from)} is read only after its pods have stopped.`,
      );
    // A new claim has no volume yet, and so no name for its directory.
    const staged = `${layout === 'image' ? 'sized' : 'pvc'}-${randomUUID()}`;
    await volumes.fill(from, { node, directory: staged, layout, workspace }, signal);
    switches.set(claimKey(from), (directory) => agent.switchTo(directory, workspace, staged));
  }
  try {
    for (const step of steps.filter(({ node }) => !isSimulated(node)))
      await stage(step).catch((cause: unknown) => {
        throw new Error(
          `nothing was changed: cannot fetch the data of the claim ${claimKey(step.from)}: ${messageOf(cause)}\nRemove the cause, or select the other claims one by one with --claim`,
          { cause },
        );
      });
    return await work({
      ...volumes,
      async fill(claim, target) {
        const switchTo = switches.get(claimKey(claim));
        return switchTo ? { kept: await switchTo(target.directory) } : volumes.fill(claim, target, signal);
      },
    });
  } finally {
    for (const workspace of workspaces.values()) await workspace?.[Symbol.asyncDispose]();
  }
}
