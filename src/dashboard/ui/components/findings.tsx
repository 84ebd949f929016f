import type { Finding } from '../../model/findings.ts';
import { count } from '../../model/format.ts';
import { Badge, ObjectLink } from './layout.tsx';

const MAX_SHOWN = 50;

export function Findings({ findings }: { readonly findings: readonly Finding[] }) {
  return (
    <ul class="findings">
      {findings.slice(0, MAX_SHOWN).map(({ subject, workload, severity, reason, cause, remedy, count: amount }) => (
        <li key={`${subject?.kind} ${subject?.namespace} ${subject?.name ?? cause}`}>
          <div class="row">
            <Badge tone={severity}>{reason}</Badge>
            {subject ? <ObjectLink to={subject} /> : <strong>Control plane</strong>}
            {subject && (
              <span class="muted">
                {amount > 1 ? `and ${count(amount - 1, `more ${subject.kind}`)}` : subject.kind}
                {workload && ` of ${workload.kind} ${workload.name}`}
                {subject.namespace && ` in ${subject.namespace}`}
              </span>
            )}
          </div>
          <p>
            {cause} {remedy && <span class="muted">{remedy}</span>}
          </p>
        </li>
      ))}
      {findings.length > MAX_SHOWN && (
        <li class="muted">And {findings.length - MAX_SHOWN} more. Select a namespace to see fewer.</li>
      )}
    </ul>
  );
}
