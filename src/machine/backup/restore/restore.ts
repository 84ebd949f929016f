// Plans a restore, prints the plan, and carries it out.

import { nodes } from '../../../kube/api/core/v1.gen.ts';
import {
  claimKey,
  type RestoreReport,
  type RestoreRequest,
  selectedClaims,
  selectedNamespaces,
} from '../model/request.ts';
import { nameOf } from '../objects/objects.ts';
import { applyPlan, isCreated, type Plan } from './apply.ts';
import { type ClaimStep, planClaims } from './plan-claims.ts';
import { type Findings, planObjects } from './plan-objects.ts';
import { readSource } from './read-source.ts';
import { remainderOf } from './remainder.ts';
import { withStagedVolumes } from './stage.ts';

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const MAX_NAMED = 20;

/** Rejects without a change if anything conflicts. After any other failure, running it again finishes the restore. */
export async function restoreSelection(request: RestoreRequest): Promise<RestoreReport> {
  const { client, toNode, say } = request;
  checkRequest(request);
  const allNodes = (await client.resource(nodes).list('')).items;
  if (toNode !== undefined && !allNodes.some(({ metadata }) => metadata.name === toNode))
    throw new Error(`there is no node ${toNode}; see "kubectl get nodes"`);
  const source = await readSource(request);
  const findings: Findings = { skipped: [], notes: [], conflicts: [], obstacles: [] };
  const { steps: objects, typeOf } = await planObjects(request, source, allNodes, findings);
  const plan = { objects, typeOf, claims: await planClaims(request, source, allNodes, findings) };
  findings.notes.push(...(await remainderOf(request, source, plan)));
  const report = reportOf(request, plan, findings);
  const [missing] = report.missing;
  if (missing && 'claim' in request.selection)
    throw new Error(
      `there is no data for the claim ${request.selection.namespace}/${request.selection.claim}: ${missing.why}`,
    );
  for (const line of describe(request, plan, report)) say(line);
  await request.review?.(
    [...objects, ...plan.claims].filter(({ action }) => action !== 'unchanged').map(({ wanted }) => wanted),
    plan.claims.filter(({ action }) => action === 'fill').map(({ from }) => from),
  );
  const problems = [...findings.obstacles];
  if (findings.conflicts.length > 0 && !request.overwrite) {
    const { length } = findings.conflicts;
    const named = `${findings.conflicts.slice(0, MAX_NAMED).join(', ')}${length > MAX_NAMED ? ` and ${length - MAX_NAMED} more` : ''}`;
    problems.push(
      `this would replace ${named}. With --overwrite the objects' present content is lost, and the present data is set aside. --to-namespace or --to-claim makes a copy instead`,
    );
  }
  if (problems.length > 0) throw new Error(`nothing was changed: ${problems.join(';\n')}`);
  if (request.dryRun) return report;
  await request.beforeChanges?.();
  const notes = new Set(report.notes);
  const note = (text: string) => {
    if (!notes.has(text)) say(`Note: ${text}`);
    notes.add(text);
  };
  // Where nothing is replaced, a volume that has arrived is kept even if the next one fails.
  const toStage =
    findings.conflicts.length > 0 && !request.isDataLost ? plan.claims.filter((step) => step.action === 'fill') : [];
  const volumes = await withStagedVolumes(request, toStage, (staged) =>
    applyPlan({ ...request, volumes: staged }, plan, note),
  );
  return { ...report, volumes, notes: [...notes] };
}

function checkRequest({ selection, toNamespace, toClaim }: RestoreRequest): void {
  const namespaces = selectedNamespaces(selection);
  if (toNamespace !== undefined && (namespaces === 'all' || namespaces.length !== 1))
    throw new Error('--to-namespace needs exactly one --namespace');
  if (toClaim !== undefined && selectedClaims(selection)?.length !== 1)
    throw new Error('--to-claim needs exactly one --claim');
  for (const name of [namespaces === 'all' ? [] : namespaces, toNamespace ?? []].flat())
    if (name.length > 63 || !new RegExp(`^${LABEL}$`).test(name))
      throw new Error(
        `${JSON.stringify(name)} is not a namespace's name: use up to 63 lower-case letters, digits and "-"`,
      );
  if (toClaim !== undefined && (toClaim.length > 253 || !new RegExp(`^${LABEL}(\\.${LABEL})*$`).test(toClaim)))
    throw new Error(`${JSON.stringify(toClaim)} is not a claim's name: use lower-case letters, digits, "-" and "."`);
}

function reportOf(request: RestoreRequest, { objects, claims }: Plan, { skipped, notes }: Findings): RestoreReport {
  const actionOf = (step: ClaimStep) => {
    if (isCreated(request, step)) return 'create';
    return step.action === 'fill' && step.replaces ? 'replace' : step.action;
  };
  const all = [...objects, ...claims.map((step) => ({ wanted: step.wanted, action: actionOf(step) }))];
  const named = (action: string) => all.filter((one) => one.action === action).map(({ wanted }) => nameOf(wanted));
  return {
    created: named('create'),
    replaced: named('replace'),
    unchanged: named('unchanged'),
    skipped: skipped.toSorted((a, b) => a.object.localeCompare(b.object)),
    volumes: claims.flatMap((one) =>
      one.action === 'fill' ? { claim: one.to, node: one.node.metadata.name, takenAt: one.takenAt } : [],
    ),
    missing: claims.flatMap((one) => (one.action === 'wait' ? { claim: one.to, why: one.why } : [])),
    notes: notes.toSorted(),
  };
}

function* describe(request: RestoreRequest, { claims }: Plan, report: RestoreReport): Generator<string> {
  const { created, replaced, unchanged, skipped, notes } = report;
  yield `Plan: ${created.length} to create, ${replaced.length} to replace, ${unchanged.length} unchanged, ${skipped.length} to skip.`;
  for (const name of created) yield `  create   ${name}`;
  for (const name of replaced) yield `  replace  ${name}`;
  for (const { object, why } of skipped) yield `  skip     ${object}: ${why}`;
  for (const step of claims) {
    const claim = claimKey(step.to);
    if (step.action === 'fill')
      yield `  data     ${claim} on node ${step.node.metadata.name}${step.takenAt ? `, as of ${step.takenAt}` : ''}`;
    else if (step.action === 'attach')
      yield `  attach   ${claim} to the volume ${step.source.spec.volumeName} as it is now, with the policy Retain`;
    else if (step.action === 'unchanged' && step.source.spec.volumeName)
      yield `  keep     the data of ${claim}, which it already has; --overwrite replaces it`;
    else if (step.action === 'wait') {
      const waits = 'Its pods wait; for an empty volume, delete the claim and create it again';
      yield `  no data  ${claim}: ${step.why}. ${isCreated(request, step) ? waits : 'It is left as it is'}.`;
    }
  }
  for (const note of notes) yield `Note: ${note}`;
}
