import type { Cause } from '../model/cause.ts';

/** From the scheduler's or the kubelet's message about a volume that a restore or a move keeps closed. */
export function heldVolume(message: string): Pick<Cause, 'reason' | 'cause' | 'fix'> | undefined {
  if (!/" is (being restored from a backup|restored, and waiting|being moved to node)/.test(message)) return undefined;
  return {
    reason: 'VolumeInUse',
    cause: 'A restore or a move keeps a volume of the pod closed.',
    fix: {
      text: 'Wait for it, or run its command again if that was interrupted. "skiff volume list" shows the state.',
    },
  };
}
