/** The pods of Helm charts, with their default values. */

import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ApiError } from '../../src/kube/api/machinery/errors.ts';
import { isJsonObject, type JsonObject } from '../../src/kube/schema/json/json.ts';
import { splitDocuments } from '../../src/kube/schema/yaml/documents.ts';
import { parseYaml } from '../../src/kube/schema/yaml/parse.ts';
import { startSkiff } from '../controller-differential/skiff.ts';
import { merged } from '../controller-differential/templates.ts';
import { valueAt } from '../differential/json-paths.ts';
import { helmProgram } from '../support/hosts/requirements.ts';
import type { Case, ObjectKind } from './case.ts';
import { confined } from './confine.ts';
import { dryRun } from './generate.ts';
import { MINOR } from './node.ts';

const TEMPLATE_PATHS = [
  ['spec', 'template'],
  ['spec', 'jobTemplate', 'spec', 'template'],
];
const WORKLOADS = /^(Pod|Deployment|StatefulSet|DaemonSet|Job|CronJob)$/;
const OBJECT_KINDS: readonly ObjectKind[] = ['ServiceAccount', 'ConfigMap', 'Secret', 'Service'];

/** Undefined if the chart needs values, or dependencies that it does not include. */
function render(chart: string): JsonObject[] | undefined {
  const args = ['template', 'r', chart, '--kube-version', `1.${MINOR}.0`, '--skip-tests'];
  const { status, stdout } = spawnSync(helmProgram, args, { encoding: 'utf8', maxBuffer: 1 << 28 });
  return status === 0
    ? splitDocuments(stdout)
        .map((document) => parseYaml(document.text).value)
        .filter(isJsonObject)
    : undefined;
}

function podOf(workload: JsonObject): JsonObject {
  const template = TEMPLATE_PATHS.map((path) => valueAt(workload, path)).find(isJsonObject) ?? workload;
  const field = (...path: string[]) => valueAt(template, path);
  const name = `${String(valueAt(workload, ['metadata', 'name'])).slice(0, 60)}-0`;
  const claims = valueAt(workload, ['spec', 'volumeClaimTemplates']);
  const claimed = (Array.isArray(claims) ? claims : []).map((claim) => ({
    name: valueAt(claim, ['metadata', 'name']),
    emptyDir: {},
  }));
  const own = field('spec', 'volumes');
  const subdomain = valueAt(workload, ['spec', 'serviceName']);
  return merged(
    { spec: field('spec') },
    {
      metadata: {
        name,
        labels: field('metadata', 'labels') ?? {},
        annotations: field('metadata', 'annotations') ?? {},
      },
      spec: {
        volumes: [...(Array.isArray(own) ? own : []), ...claimed],
        ...(!!subdomain && { hostname: name, subdomain }),
      },
    },
  );
}

/** The Services, and the other objects that the pod names. */
function objectsFor(pod: JsonObject, documents: readonly JsonObject[]): Case['objects'] {
  const text = JSON.stringify(pod.spec);
  return OBJECT_KINDS.flatMap((kind) =>
    documents
      .filter((document) => document.kind === kind)
      .filter((document) => kind === 'Service' || text.includes(`"${valueAt(document, ['metadata', 'name'])}"`))
      .map((document) => {
        const spec = kind === 'Service' && valueAt(document, ['spec', 'type']) !== 'ExternalName';
        const ports = valueAt(document, ['spec', 'ports']);
        const internal = {
          type: 'ClusterIP',
          externalTrafficPolicy: null,
          ports: (Array.isArray(ports) ? ports : []).map((port) => merged(port, { nodePort: null })),
        };
        return { kind, object: merged(document, { metadata: { namespace: null }, ...(spec && { spec: internal }) }) };
      }),
  );
}

/** Prints what it leaves out. */
export async function chartCases(directory: string, wanted: RegExp): Promise<Case[]> {
  await using skiff = await startSkiff(MINOR, 0);
  await skiff.settle(() => 0);
  const charts = globSync('**/Chart.yaml', { cwd: directory })
    .map((file) => dirname(file))
    .filter((chart) => wanted.test(chart) && !existsSync(join(directory, chart, '../../Chart.yaml')))
    .sort();
  const cases: Case[] = [];
  for (const chart of charts) {
    const documents = render(join(directory, chart));
    if (!documents) console.log(`Helm cannot render ${chart}`);
    for (const workload of documents?.filter(({ kind }) => WORKLOADS.test(String(kind))) ?? []) {
      const id = `${chart}:${workload.kind}/${valueAt(workload, ['metadata', 'name'])}`;
      const original = podOf(workload);
      // The server fills in the defaults. What admission would look up or add is left to the node's server.
      const lookups = {
        serviceAccountName: null,
        serviceAccount: null,
        priorityClassName: null,
        automountServiceAccountToken: false,
      };
      const stored = await dryRun(skiff.client, merged(original, { spec: lookups }));
      if (stored instanceof ApiError) {
        console.log(`the server refuses ${id}: ${stored.message}`);
        continue;
      }
      const namespace = `chart-${hash('sha256', id).slice(0, 8)}`;
      const own = (field: string) => valueAt(original, ['spec', field]) ?? null;
      const account = own('serviceAccountName') || own('serviceAccount') || 'default';
      const spec = {
        serviceAccountName: account,
        serviceAccount: null,
        automountServiceAccountToken: own('automountServiceAccountToken'),
      };
      const pod = merged({ metadata: original.metadata, spec: confined(stored.spec, namespace) }, { spec });
      const objects = [
        ...objectsFor(pod, documents ?? []),
        { kind: 'ServiceAccount' as const, object: { metadata: { name: account } } },
      ];
      cases.push({ id, namespace, objects, pod, steps: [{ do: 'delete' }] });
    }
  }
  console.log(`${cases.length} pods of ${new Set(cases.map(({ id }) => id.split(':')[0])).size} charts`);
  return cases;
}
