import type { SubjectAccessReview } from '../../../kube/api/authorization/v1.gen.ts';
import { type CertificateSigningRequest, certificatesigningrequests } from '../../../kube/api/certificates/v1.gen.ts';
import { NODE_DELETION_COST } from '../../../kube/api/contracts/node-deletion.ts';
import { NODE_NAME_IN_USE } from '../../../kube/api/contracts/node-name-in-use.ts';
import { leases } from '../../../kube/api/coordination/v1.gen.ts';
import { type Node, nodes } from '../../../kube/api/core/v1.gen.ts';
import type { ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { certificatesOf } from '../../../kube/component-base/authentication/ca-bundle.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { CertificateRequest } from '../../../lib/x509/x509.ts';
import { isDecided, kubeletClientProblem, nodeUserPrefix, parseRequest, signers } from '../csrsigning/requests.ts';
import type { ControllerContext, ControllerHandle } from '../shared/context.ts';
import { startReconciler } from '../shared/start.ts';
import { approve, decide } from './approve.ts';
import { DeletedNodes } from './deleted-nodes.ts';
import { NodeLiveness } from './node-liveness.ts';
import { hasRejoinProof } from './rejoin-proof.ts';

const subjectaccessreviews: ResourceType<SubjectAccessReview> = {
  group: 'authorization.k8s.io',
  version: 'v1',
  resource: 'subjectaccessreviews',
  kind: 'SubjectAccessReview',
  namespaced: false,
};

interface Recognizer {
  readonly recognizes: (object: CertificateSigningRequest, request: CertificateRequest) => boolean;
  /** The requester needs permission to create certificatesigningrequests/SUBRESOURCE. */
  readonly subresource: string;
  readonly message: string;
}

const isNodeClient: Recognizer['recognizes'] = ({ spec }, request) =>
  spec.signerName === signers.kubeletClient && kubeletClientProblem(request, spec.usages ?? []) === undefined;

const recognizers: readonly Recognizer[] = [
  {
    recognizes: (object, request) =>
      object.spec.username === request.subject.commonName && isNodeClient(object, request),
    subresource: 'selfnodeclient',
    message: 'Auto approving self kubelet client certificate after SubjectAccessReview.',
  },
  {
    recognizes: isNodeClient,
    subresource: 'nodeclient',
    message: 'Auto approving kubelet client certificate after SubjectAccessReview.',
  },
];

/** Retry bounds in milliseconds for a CSR whose requester is not authorized yet. */
const soonest = 200;
const latest = 1_000_000;

/** No CSR has a slash in its name. */
const SAVE_KEY = 'deleted/nodes';
const RECHECK_NAME_MS = 1000;
const LEASE_NAMESPACE = 'kube-node-lease';
const RENAME = "To join under another name, pass --node-name NAME (for Kubernetes' kubelet, --hostname-override).";

/** Whether a CSR's requester may create that subresource of certificatesigningrequests. */
type MayHave = (object: CertificateSigningRequest, subresource: string) => Promise<boolean>;

const reviewedBy =
  (client: Client): MayHave =>
  async ({ spec }, subresource) => {
    const { status } = await client.resource(subjectaccessreviews).create('', {
      spec: {
        user: spec.username,
        uid: spec.uid,
        groups: spec.groups,
        extra: spec.extra,
        resourceAttributes: {
          group: 'certificates.k8s.io',
          version: '*',
          resource: 'certificatesigningrequests',
          subresource,
          verb: 'create',
        },
      },
    });
    return status.allowed;
  };

/**
 * Approves kubelet client CSRs of authorized requesters: nodes for themselves, and bootstrap tokens for unused names or
 * for a stopped node whose key the machine has.
 * https://kubernetes.io/docs/reference/access-authn-authz/kubelet-tls-bootstrapping/#approval
 */
export function startCsrApprovingController(
  context: ControllerContext,
  mayHave = reviewedBy(context.client),
): ControllerHandle {
  const { client, clock, informers } = context;
  const requests = informers.informer(certificatesigningrequests);
  const allNodes = informers.informer(nodes);
  const nodeLeases = informers.informer(leases, { namespace: LEASE_NAMESPACE });
  const recorder = context.recorder.as('certificatesigningrequest-approving-controller');
  const liveness = new NodeLiveness();
  const deletedNodes = new DeletedNodes(client);

  /** A CA rotation must lock out a node that was deleted, so that node gets no certificate of the new CA by itself. */
  async function isLockedOut(nodeName: string): Promise<boolean> {
    const isRotating = certificatesOf(context.signing?.trusted?.() ?? '').length > 1;
    return isRotating && deletedNodes.has(nodeName, allNodes.store.get('', nodeName));
  }

  /** Resolves to whether the CSR was approved or denied. */
  async function decideJoin(object: CertificateSigningRequest, nodeName: string, approval: string): Promise<boolean> {
    const node = allNodes.store.get('', nodeName);
    const deny = async (taken: Node, message: string) => {
      await decide(client, object, { type: 'Denied', reason: NODE_NAME_IN_USE, message });
      const text = `Denied CSR ${object.metadata.name}: another machine tried to join with this node's name`;
      recorder.event(taken, 'Warning', NODE_NAME_IN_USE, text);
      return true;
    };
    // A Node that an administrator created in advance has neither a kubelet version nor a Lease.
    const hasRun = node?.status.nodeInfo?.kubeletVersion || nodeLeases.store.get(LEASE_NAMESPACE, nodeName);
    const serialPrefix = context.signing?.serialPrefixOf?.(nodeUserPrefix + nodeName);
    if (node && hasRun && !hasRejoinProof(object, node, context.signing?.trusted?.() ?? '', serialPrefix)) {
      const replace = `If this machine replaces that node, delete the Node and join again. ${NODE_DELETION_COST}`;
      return deny(
        node,
        `The node ${quote(nodeName)} exists, and this machine does not have its key. ${RENAME} ${replace}`,
      );
    }
    const state = liveness.stateOf(nodeName, node, Date.parse(object.metadata.creationTimestamp), clock.now());
    if (state === 'in use' && node) return deny(node, `A running node is already named ${quote(nodeName)}. ${RENAME}`);
    if (state === 'free') {
      await approve(client, object, approval);
      liveness.approved(nodeName, clock.now());
      deletedNodes.forget(nodeName);
    }
    return state !== 'undecided';
  }

  return startReconciler(context, {
    name: 'certificatesigningrequest-approving-controller',
    workers: 1,
    waitFor: [requests, allNodes, nodeLeases],
    observe: (queue) => [
      requests.addHandler({
        onAdd: ({ metadata }) => queue.add(metadata.name),
        onUpdate: (_, { metadata }) => queue.add(metadata.name),
      }),
      nodeLeases.addHandler({
        onAdd: ({ metadata }) => liveness.heartbeat(metadata.name, clock.now(), false),
        onUpdate: (before, { metadata, spec }) => {
          if (before.spec?.renewTime !== spec?.renewTime) liveness.heartbeat(metadata.name, clock.now(), true);
        },
        onDelete: ({ metadata }) => allNodes.store.get('', metadata.name) ?? liveness.forget(metadata.name),
      }),
      allNodes.addHandler({
        onDelete(node) {
          liveness.forget(node.metadata.name);
          deletedNodes.add(node, clock.now());
          queue.add(SAVE_KEY);
        },
      }),
    ],
    async reconcile(name, queue) {
      if (name === SAVE_KEY) return deletedNodes.save();
      const object = requests.store.get('', name);
      if (!object || object.status.certificate || isDecided(object)) return;
      // Avoids parsing CSRs that no recognizer can match.
      if (object.spec.signerName !== signers.kubeletClient) return;
      const request = parseRequest(object);
      const { commonName } = request.subject;
      let recognized = false;
      for (const { recognizes, subresource, message } of recognizers) {
        if (!recognizes(object, request)) continue;
        recognized = true;
        if (!(await mayHave(object, subresource))) continue;
        const nodeName = commonName.slice(nodeUserPrefix.length);
        if (object.spec.username === commonName) {
          if (!(await isLockedOut(nodeName))) return approve(client, object, message);
          const text = `The Node ${nodeName} was deleted, so it gets no certificate of the new CA unless you approve this request`;
          recorder.event(object, 'Warning', 'NodeDeleted', text);
          break;
        }
        const decided = await decideJoin(object, nodeName, message);
        if (decided) queue.add(SAVE_KEY);
        else queue.addAfter(name, RECHECK_NAME_MS);
        return;
      }
      // Waiting for the CSR's age doubles the delay each time: a stateless backoff.
      const age = clock.now() - Date.parse(object.metadata.creationTimestamp ?? '');
      if (recognized) queue.addAfter(name, Math.min(Math.max(age, soonest), latest));
    },
  });
}
