import { addonUis } from 'skiff:addon-uis';
import type { KubeObject } from '../../../api/machinery/resource.ts';
import { digestOf } from '../../model/digest.ts';
import { findProblems } from '../../model/findings.ts';
import { isCurrent } from '../../model/problem.ts';
import { Topology } from '../../model/topology.ts';
import { Findings } from '../components/findings.tsx';
import { Card, ObjectLink } from '../components/layout.tsx';
import { Denial, Explanation, Notice } from '../components/states.tsx';
import { findResource, now } from '../data/cluster.ts';
import { useWatch } from '../data/use-watch.ts';
import { ownPods } from './selectors.ts';

const addonDiagnoses = addonUis.flatMap((ui) => ui.diagnosis ?? []);

/** What is wrong with an object and its pods, with the answers of "skiff explain". */
export function Diagnosis({ object }: { readonly object: KubeObject }) {
  const digest = digestOf(object);
  const { problem, pod, namespace } = digest;
  const filter = pod ? undefined : ownPods(object);
  const pods = useWatch('digest', filter && findResource('pods'), filter);
  const related = new Topology([...pods.items.values(), ...(digest.service ? [digest] : [])]);
  const findings = findProblems(related, new Set(pods.loaded ? ['Pod'] : []), [], now.value)
    .filter(({ reason }) => reason !== problem?.reason)
    .map((finding) => ({ ...finding, workload: undefined }));
  const pending = [digest, ...related.pods].find((one) => one.pod && one.problem?.reason === 'Unschedulable');
  return (
    <>
      {problem && isCurrent(problem, now.value) && (
        <Notice tone={problem.severity} title={problem.reason}>
          <p>{problem.cause}</p>
          {problem.remedy && <p>{problem.remedy}</p>}
          {!!pod?.restarts && (
            <ObjectLink to={digest} tab="logs">
              Open the logs
            </ObjectLink>
          )}
          <Denial message={problem.cause} namespace={namespace} />
        </Notice>
      )}
      {findings.length > 0 && (
        <Card title="Problems" flush>
          <Findings findings={findings} />
        </Card>
      )}
      {pending && (
        <Card title={pod ? 'Why this pod is Pending' : `Why ${pending.name} is Pending`}>
          <Explanation route="explain/pod" body={{ namespace, name: pending.name }} version={pending.problem?.cause} />
        </Card>
      )}
      {addonDiagnoses.map((Section) => (
        <Section key={Section} object={object} digest={digest} />
      ))}
    </>
  );
}
