import { createHash, timingSafeEqual, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { NODE_NAME_IN_USE } from '../../api/contracts/node-name-in-use.ts';
import { type ConfigMap, configmaps } from '../../api/core/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { ClientConfig } from '../../client/http/config.ts';
import { createHttpClient } from '../../client/http/http-client.ts';
import { loadKubeconfig } from '../../client/http/kubeconfig.ts';
import { Informer } from '../../client/informer.ts';
import { detachedSignature } from '../../controllers/bootstrapsigner/bootstrap-signer-controller.ts';
import { rejoinProof } from '../../controllers/csrapproving/rejoin-proof.ts';
import { nodesGroup, nodeUserPrefix, signers } from '../../controllers/csrsigning/requests.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { CertificateManager } from '../../kubelet/certificate/manager.ts';
import { buildKubeconfig } from '../../pki/kubeconfig.ts';
import type { Clock } from '../../utils/async/clock.ts';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import { replaceFile } from '../../utils/fs/replace-file.ts';
import type { Logger } from '../../utils/log.ts';
import type { KeyPair } from '../../utils/x509/x509.ts';
import { caBundleIn, fetchPinnedClusterInfo } from './ca-pinning.ts';
import { clusterInfo } from './cluster-info.ts';

export const bootstrapTokenPattern = /^[a-z0-9]{6}\.[a-z0-9]{16}$/;

export interface JoinOptions {
  readonly paths: ClusterPaths;
  readonly nodeName: string;
  readonly nodeIPs: readonly string[];
  /** Not needed once the node has joined. */
  readonly server?: string;
  readonly token?: string;
  /** PEM, from --certificate-authority. */
  readonly certificateAuthority?: string;
  /** "sha256:HEX" of the CA's public key. */
  readonly caCertHash?: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The credentials of a joined node. */
export interface JoinedNode {
  /** Reflects certificate and CA rotation. */
  readonly config: ClientConfig;
  /** Requests the serving certificate and watches the cluster's CA. Call it before the node registers. */
  start(client: Client): void;
  readonly serving: ServingIdentity;
  /** Requests a serving certificate for the node's new addresses. */
  setNodeIPs(ips: readonly string[]): void;
  stop(): Promise<void>;
}

export interface KubeletTls extends KeyPair {
  /** PEM bundle that verifies the kubelet's clients. */
  readonly clientCa: string;
}

/** The kubelet's serving certificate; undefined until it is issued. */
export interface ServingIdentity {
  current(): KubeletTls | undefined;
  onChange(listener: (tls: KubeletTls) => void): void;
}

export const hasJoined = ({ kubeletKubeconfig }: ClusterPaths): boolean => existsSync(kubeletKubeconfig);

/**
 * Kubelet TLS bootstrapping. The bootstrap token requests the first client certificate, and that certificate
 * authenticates all later CSRs, so a node needs the token only once.
 * https://kubernetes.io/docs/reference/access-authn-authz/kubelet-tls-bootstrapping/
 */
export async function join(options: JoinOptions): Promise<JoinedNode> {
  const { paths, nodeName, nodeIPs, clock, log, token } = options;
  const subject = { commonName: `${nodeUserPrefix}${nodeName}`, organizations: [nodesGroup] };
  const known = hasJoined(paths) ? clusterOf(paths.kubeletKubeconfig) : undefined;
  const common = { dir: paths.kubeletCertificates, clock, log, random: Math.random };
  let bootstrap: Client | undefined;
  let asNode: Client | undefined;
  let refusal: ConfigurationError | undefined;
  const client: CertificateManager = new CertificateManager({
    ...common,
    name: 'kubelet-client',
    signerName: signers.kubeletClient,
    usages: ['digital signature', 'client auth'],
    template: { subject, names: { dns: [], ips: [] } },
    client: () => {
      const who = asNode ?? bootstrap;
      if (!who) throw new Error('no credentials with which to request a certificate');
      return who;
    },
    annotateAfterExpiry: rejoinProof,
    onDenied(reason, message) {
      if (reason !== NODE_NAME_IN_USE || asNode) return;
      refusal = new ConfigurationError(message);
      void client.stop();
    },
  });
  if (!client.current && (token === undefined || options.server === undefined)) {
    throw new ConfigurationError(
      'This node\'s client certificate is missing or expired. Join with a new token from "skiff token create" on the server.',
    );
  }
  const cluster =
    known && (options.server === undefined || options.server === known.server)
      ? known
      : await discover(options, token ?? '');
  let ca = cluster.ca;
  if (!client.current) {
    bootstrap = createHttpClient({ config: { ...cluster, token }, userAgent: 'kubelet-bootstrap', clock });
    log.info('requesting a client certificate with the bootstrap token; a rejoin can take 40 s');
  }
  client.start();
  try {
    await client.first();
  } catch (error) {
    throw refusal ?? error;
  } finally {
    await bootstrap?.close();
  }
  const saveKubeconfig = () =>
    replaceFile(
      paths.kubeletKubeconfig,
      buildKubeconfig({
        name: subject.commonName,
        server: cluster.server,
        certificateAuthority: ca,
        credentials: { certificateFile: client.path },
      }),
    );
  saveKubeconfig();
  const config: ClientConfig = {
    server: cluster.server,
    get ca() {
      return ca;
    },
    get cert() {
      return client.current?.cert;
    },
    get key() {
      return client.current?.key;
    },
  };

  const serving = new CertificateManager({
    ...common,
    name: 'kubelet-server',
    signerName: signers.kubeletServing,
    usages: ['digital signature', 'server auth'],
    template: { subject, names: { dns: [nodeName], ips: nodeIPs } },
    client: () => {
      if (!asNode) throw new Error('the API client has not started yet');
      return asNode;
    },
  });
  const listeners: ((tls: KubeletTls) => void)[] = [];
  const current = () => serving.current && { ...serving.current, clientCa: ca };
  const notify = () => {
    const tls = current();
    if (tls) for (const listener of listeners) listener(tls);
  };
  serving.onChange(notify);
  let informer: Informer<ConfigMap> | undefined;
  return {
    config,
    serving: { current, onChange: (listener) => listeners.push(listener) },
    setNodeIPs: (ips) => serving.setNames({ dns: [nodeName], ips }),
    start(nodeClient) {
      asNode = nodeClient;
      serving.start();
      informer = new Informer(
        nodeClient.resource(configmaps),
        { namespace: clusterInfo.namespace, fieldSelector: `metadata.name=${clusterInfo.name}` },
        { clock, log, random: Math.random },
      );
      const onClusterInfo = ({ data }: ConfigMap) => {
        const found = data?.kubeconfig === undefined ? undefined : caBundleIn(data.kubeconfig);
        if (found === undefined || found === ca) return;
        log.info('the cluster CA bundle changed');
        // The CA that signed this node's certificates may be retired soon.
        const isNew = new X509Certificate(found).fingerprint256 !== new X509Certificate(ca).fingerprint256;
        ca = found;
        saveKubeconfig();
        notify();
        if (!isNew) return;
        client.renew();
        serving.renew();
      };
      informer.addHandler({ onAdd: onClusterInfo, onUpdate: (_, map) => onClusterInfo(map) });
      informer.start();
    },
    async stop() {
      informer?.stop();
      await Promise.all([client.stop(), serving.stop()]);
    },
  };
}

interface Cluster {
  readonly server: string;
  readonly ca: string;
}

function clusterOf(file: string): Cluster {
  const { server, ca = '' } = loadKubeconfig(file);
  return { server, ca };
}

/**
 * Token-based discovery of the CA over an unverified connection: cluster-info must be signed with the token, and one of
 * its CAs must match --ca-cert-hash.
 */
async function discover(options: JoinOptions, token: string): Promise<Cluster> {
  const { server = '', certificateAuthority, caCertHash, clock } = options;
  if (certificateAuthority !== undefined) return { server, ca: certificateAuthority };
  if (caCertHash === undefined) {
    throw new ConfigurationError(
      'Cannot verify the server: pass --ca-cert-hash from "skiff token create", or --certificate-authority.',
    );
  }
  const { ca, data } = await fetchPinnedClusterInfo(server, caCertHash, clock);
  const [id = '', secret = ''] = token.split('.');
  const { kubeconfig = '', [`jws-kubeconfig-${id}`]: signature = '' } = data;
  if (!isSame(signature, detachedSignature(kubeconfig, { id, secret })))
    throw new Error(
      `the token is invalid or expired for the cluster at ${server}: create a new one with "skiff token create"`,
    );
  return { server, ca };
}

const digest = (text: string) => createHash('sha256').update(text).digest();
const isSame = (a: string, b: string): boolean => timingSafeEqual(digest(a), digest(b));
