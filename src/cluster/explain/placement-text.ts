import type { Pod } from '../../api/core/v1.gen.ts';
import type { NodeResult } from '../../scheduler/explain.ts';
import type { Status } from '../../scheduler/framework/types.ts';

/** Nodes that are told of one by one. */
const MOST = 20;

type Scored = Extract<NodeResult, { readonly total: number }>;

/** A line for the pod, one for each node with a star at the pod's own, and why the best node is the best. */
export function describePlacement(
  { metadata, spec, status }: Pod,
  verdicts: readonly NodeResult[],
  all = false,
): string[] {
  const { nodeName, schedulingGroup } = spec;
  const feasible = verdicts.filter((verdict) => 'scores' in verdict);
  const shown = verdicts.filter(({ node }, i) => all || i < MOST || node === nodeName);
  const where = nodeName ? `is on ${nodeName}. Were it placed anew,` : 'has no node.';
  const best = feasible.filter(({ total }) => total === feasible[0]?.total);
  const lines = [
    `${metadata.namespace}/${metadata.name} ${where} ${feasible.length} of ${verdicts.length} nodes would take it now:`,
    ...shown.map((verdict) => `  ${verdict.node === nodeName ? '*' : ' '} ${verdict.node}: ${verdictText(verdict)}`),
    shown.length < verdicts.length && `    and ${verdicts.length - shown.length} more (--all lists them)`,
    winnerText(best, feasible[best.length]),
    nodeName &&
      !best.some(({ node }) => node === nodeName) &&
      `${nodeName} would not win now: the cluster has changed since, not all nodes were scored, or the pod named it.`,
    status.nominatedNodeName && `It is nominated for ${status.nominatedNodeName}.`,
    !nodeName &&
      schedulingGroup &&
      `It is placed with its pod group ${schedulingGroup.podGroupName}, whose condition says more.`,
  ];
  return lines.flatMap((line) => line || []);
}

export const refusalText = ({ plugin, reasons }: Status): string =>
  `${reasons.join(', ') || 'no reason given'} (${plugin})`;

function verdictText(verdict: NodeResult): string {
  if ('refusals' in verdict) {
    // Extenders have no reasons for nodes that they were not asked about, since plugins had refused them.
    const reasoned = verdict.refusals.filter(({ reasons }, i) => i === 0 || reasons.length > 0);
    return `no: ${reasoned.map(refusalText).join('; ')}`;
  }
  const scores = verdict.scores.filter(({ score }) => score !== 0).map(({ plugin, score }) => `${plugin} ${score}`);
  return `${verdict.total} points${scores.length > 0 ? `: ${scores.join(', ')}` : ''}`;
}

function winnerText(best: readonly Scored[], next: Scored | undefined): string | undefined {
  const [winner] = best;
  if (!winner) return undefined;
  if (best.length > 1) return `${best.length} nodes have the most points: chance decides among them.`;
  if (!next) return `${winner.node} wins as the only node that would take it.`;
  const leads = winner.scores
    .map(({ plugin, score }, i) => ({ plugin, lead: score - (next.scores[i]?.score ?? 0) }))
    .filter(({ lead }) => lead !== 0)
    .sort((a, b) => b.lead - a.lead)
    .map(({ plugin, lead }) => `${plugin} ${lead > 0 ? '+' : ''}${lead}`);
  return `${winner.node} wins by ${winner.total - next.total} over ${next.node}: ${leads.join(', ')}.`;
}
