import type { Verdict } from './compare.ts';

const SHOWN_DIFFERENCES = 6;

const shortened = (value: unknown, length: number): string => {
  const text = JSON.stringify(value) ?? 'absent';
  return text.length > length ? `${text.slice(0, length)}…` : text;
};

/** Verdicts with the same signature probably have the same cause. */
export function signatureOf({ unexplained, recording }: Verdict): string {
  const { subject = '', path = [] } = unexplained?.differences[0] ?? {};
  return `${recording.sequence.scenario}: ${subject.split('/')[0]} ${path.join('.').replace(/#\w+|\d+/g, '')}`;
}

/** `isFull` adds the rounds that led to the difference, and shortens nothing. */
export function describe({ recording: { sequence }, isTakeover, unexplained }: Verdict, isFull = false): string {
  const { round = 0, differences = [] } = unexplained ?? {};
  const length = isFull ? Number.POSITIVE_INFINITY : 200;
  const origin = isTakeover ? `, with the peer's objects of round ${sequence.handover}` : '';
  return [
    `seed ${sequence.seed} (${sequence.scenario}), round ${round}${origin}`,
    ...sequence.rounds.flatMap((steps, i) =>
      i === round || (isFull && i < round) ? [`  ${i}: ${shortened(steps, length)}`] : [],
    ),
    ...differences
      .slice(0, isFull ? undefined : SHOWN_DIFFERENCES)
      .map(
        (one) =>
          `    ${one.subject} ${one.path.join('.')}: peer ${shortened(one.peer, length)}, Skiff ${shortened(one.skiff, length)}`,
      ),
  ].join('\n');
}
