import type { EventRecorder } from '../../client/recorder.ts';

/** Tells that a state file was unreadable, and how the kubelet makes up for it. */
export type ReportCorruption = (file: string, recovery: string) => void;

/** Reports with an event of the Node. */
export const corruptionReporter =
  (recorder: Pick<EventRecorder, 'event'>, nodeName: string): ReportCorruption =>
  (file, recovery) =>
    recorder.event(
      { kind: 'Node', name: nodeName, uid: nodeName },
      'Warning',
      'CheckpointCorrupted',
      `${file} is corrupted; ${recovery}`,
    );
