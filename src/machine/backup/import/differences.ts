// What would be different on Skiff. It changes nothing.
import { HELM_GROUP } from '../../../kube/api/contracts/helm-charts.ts';
import { type Node, nodes } from '../../../kube/api/core/v1.gen.ts';
import { PROVISIONER } from '../../../kube/api/helpers/local-path-orders.ts';
import { SIZED_CLASS, SIZED_DRIVER } from '../../../kube/api/helpers/sized-volumes.ts';
import { ApiError, isReason } from '../../../kube/api/machinery/errors.ts';
import { apiVersionOf } from '../../../kube/api/machinery/resource.ts';
import { ingressclasses } from '../../../kube/api/networking/v1.gen.ts';
import type { Client } from '../../../kube/client/client.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { discover, type Served } from '../objects/discovery.ts';
import { type ApiObject, copyOf, groupKindOf, nameOf, objectsAt } from '../objects/objects.ts';
import { dropNodePorts, SERVICE_FALLBACKS } from '../restore/portable.ts';
import { podSpecOf } from '../restore/workloads.ts';

const VOLUME_TYPES =
  'name configMap secret downwardAPI projected emptyDir image hostPath persistentVolumeClaim ephemeral csi nfs'.split(
    ' ',
  );
const BUILT_IN_PROVISIONERS = [PROVISIONER, SIZED_DRIVER, 'kubernetes.io/no-provisioner'];

export async function differencesOf(
  client: Client,
  objects: readonly ApiObject[],
  signal: AbortSignal,
): Promise<string[]> {
  const served = await discover(client, () => {}, signal);
  const allNodes = (await client.resource(nodes).list('')).items;
  const classes = [
    ...(await client.resource(ingressclasses).list('')).items,
    ...objects.filter(({ kind }) => kind === 'IngressClass'),
  ];
  const ingressClasses = classes.map(({ metadata }) => metadata.name);
  const found: string[] = [];
  const check = async (object: ApiObject) => {
    signal.throwIfAborted();
    const type = served.find((one) => one.kind === object.kind && apiVersionOf(one) === object.apiVersion);
    const texts = [
      ...ofPods(podSpecOf(object), allNodes),
      ...ofHooks(object),
      ...ofKind(object, ingressClasses),
      ...(type ? await ofTrial(client, type, object) : []),
    ];
    found.push(...texts.map((text) => `${nameOf(object)} ${text}.`));
  };
  await inParallel(objects, check, 8);
  return found.sort();
}

function* ofHooks(object: ApiObject): Generator<string> {
  if (/"(pre\.|post\.)?hook\.backup\.velero\.io\/command":/.test(JSON.stringify(object)))
    yield "has a hook for Velero, which Skiff's backups do not run; they run the annotations skiff.dev/backup-before and skiff.dev/backup-after";
}

function* ofPods(spec: unknown, allNodes: readonly Node[]): Generator<string> {
  for (const volume of objectsAt(spec, 'volumes')) {
    const path = textAt(volume, 'hostPath', 'path');
    if (path) yield `mounts the host's ${path}, which is not copied`;
    if (volume.ephemeral)
      yield `has the ephemeral volume ${volume.name}, which is not copied, and which the source deletes when its pod stops`;
    for (const type of Object.keys(volume).filter((key) => !VOLUME_TYPES.includes(key)))
      yield `has a volume of the type ${type}, which Skiff cannot mount`;
  }
  const selector = Object.entries(fieldOf(spec, 'nodeSelector') ?? {});
  if (
    selector.length > 0 &&
    !allNodes.some(({ metadata }) => selector.every(([key, value]) => metadata.labels?.[key] === value))
  )
    yield `selects nodes with ${selector.map((pair) => pair.join('=')).join(', ')}, and no node here has that`;
  const nodeName = textAt(spec, 'nodeName');
  if (nodeName && !allNodes.some(({ metadata }) => metadata.name === nodeName))
    yield `names the node ${nodeName}, which is not here`;
}

function* ofKind(object: ApiObject, ingressClasses: readonly string[]): Generator<string> {
  const kind = groupKindOf(object);
  const provisioner = textAt(object, 'provisioner') ?? '';
  if (kind === 'StorageClass.storage.k8s.io' && !BUILT_IN_PROVISIONERS.includes(provisioner))
    yield `needs the provisioner ${provisioner} for new claims. Its imported claims get directories on one node`;
  if (kind === 'PersistentVolumeClaim' && JSON.stringify(fieldOf(object, 'spec', 'accessModes') ?? []).includes('Many'))
    yield 'may be shared between nodes in the source. A copied volume is on one node, and so are its pods';
  if (kind === 'PersistentVolumeClaim' && textAt(object, 'spec', 'storageClassName') === SIZED_CLASS)
    yield 'gets a directory if its data is copied, so its size is not enforced and it has no snapshots';
  if (kind === 'Service' && textAt(object, 'spec', 'type') === 'LoadBalancer')
    yield "gets its external address from Skiff's nodes";
  if (kind === 'Service') yield* ofNodePorts(object);
  if (kind === `HelmChart.${HELM_GROUP}`)
    yield "adopts its release by an upgrade, which runs the chart's upgrade hooks";
  if (kind === `HelmChart.${HELM_GROUP}` && textAt(object, 'spec', 'chart')?.includes('%{KUBERNETES_API}%'))
    yield "takes its chart from k3s' directory server/static, which is not copied; name a repository or set chartContent";
  const ingressClass =
    textAt(object, 'spec', 'ingressClassName') ?? object.metadata.annotations?.['kubernetes.io/ingress.class'];
  if (kind === 'Ingress.networking.k8s.io' && ingressClass && !ingressClasses.includes(ingressClass))
    yield `has the class ${ingressClass}, which nothing serves here; see "skiff ingress serve --help"`;
}

/** A dry run does not check the range, and the API does not tell it, so this compares with the default. */
function* ofNodePorts(service: ApiObject): Generator<string> {
  const outside = [
    ...objectsAt(service, 'spec', 'ports').map(({ nodePort }) => nodePort),
    fieldOf(service, 'spec', 'healthCheckNodePort'),
  ].filter((port) => typeof port === 'number' && port > 0 && (port < 30000 || port > 32767));
  if (outside.length > 0)
    yield `needs ${outside.join(', ')} in this cluster's --service-node-port-range (by default 30000-32767), or gets other node ports`;
}

/** Lets the API server judge the object. Its namespace may not exist yet, so the dry run is in "default". */
async function ofTrial(client: Client, type: Served, object: ApiObject): Promise<string[]> {
  const namespace = type.namespaced ? 'default' : undefined;
  const trial = copyOf({ ...object, metadata: { ...object.metadata, namespace } });
  const attempt = (fieldValidation: 'Strict' | 'Ignore') =>
    client
      .resource(type)
      .create(namespace ?? '', trial, { dryRun: true, fieldValidation })
      .then(
        () => undefined,
        (error: unknown) => (error instanceof ApiError ? error : Promise.reject(error)),
      );
  const strict = await attempt('Strict');
  const unknown = strict?.message.match(/(?<=unknown field )"[^"]*"/g);
  let error = unknown ? await attempt('Ignore') : strict;
  const texts = unknown ? [`loses ${unknown.join(', ')}, which this cluster lacks`] : [];
  // The server names only the first allocation that fails.
  for (const [refusal, giveUp] of groupKindOf(object) === 'Service' ? SERVICE_FALLBACKS : []) {
    if (!isReason(error, 'Invalid') || !refusal.test(error.message)) continue;
    texts.push(
      giveUp === dropNodePorts
        ? 'gets other node ports'
        : `gets another cluster IP than ${textAt(object, 'spec', 'clusterIP')}; its name stays`,
    );
    giveUp(trial);
    error = await attempt('Ignore');
  }
  return isReason(error, 'Invalid') ? [...texts, `will be refused: ${error.message}`] : texts;
}
