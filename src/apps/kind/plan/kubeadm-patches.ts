// Applies a file's patches to the parts of kubeadm's configuration that they may build on.
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { applyJsonPatch } from '../../../kube/schema/patch/json-patch.ts';
import { applyMergePatch } from '../../../kube/schema/patch/merge-patch.ts';
import { splitDocuments } from '../../../kube/schema/yaml/documents.ts';
import { parseYamlText } from '../../../kube/schema/yaml/file.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { JsonPatch, Patches } from '../file/config.ts';
import { asList, asMapping, type Draft, type Mapping } from './draft.ts';

const KUBEADM = ['kubeadm.k8s.io/v1beta3', 'kubeadm.k8s.io/v1beta4'];
const VERSIONS = {
  ClusterConfiguration: KUBEADM,
  InitConfiguration: KUBEADM,
  JoinConfiguration: KUBEADM,
  KubeletConfiguration: ['kubelet.config.k8s.io/v1beta1'],
  KubeProxyConfiguration: ['kubeproxy.config.k8s.io/v1alpha1'],
};
export type DocumentKind = keyof typeof VERSIONS;
const isDocumentKind = (kind: string): kind is DocumentKind => Object.hasOwn(VERSIONS, kind);

export interface Patch {
  readonly path: string;
  readonly kind: DocumentKind;
  apply(document: Mapping): Mapping;
}

/** Maps the values of extraArgs and kubeletExtraArgs. */
function mapArgs(value: unknown, change: (args: unknown) => unknown): Mapping {
  const mapChild = (key: string, child: unknown) => {
    if (key === 'extraArgs' || key === 'kubeletExtraArgs') return change(child);
    return isJsonObject(child) ? mapArgs(child, change) : child;
  };
  return Object.fromEntries(Object.entries(asMapping(value)).map(([key, child]) => [key, mapChild(key, child)]));
}

/** v1beta3 has a mapping, and v1beta4 a list. Documents hold the mapping, so that patches merge by name. */
const withArgsByName = (document: unknown) =>
  mapArgs(document, (args) =>
    Array.isArray(args)
      ? Object.fromEntries(args.map(asMapping).map(({ name, value }) => [name, value ?? null]))
      : args,
  );

const withArgsAsList = (document: unknown) =>
  mapArgs(document, (args) => Object.entries(asMapping(args)).map(([name, value]) => ({ name, value })));

function merge(document: Mapping, patch: Mapping): Mapping {
  const merged = asMapping(applyMergePatch(document, withArgsByName(patch)));
  const sans = [document, patch].flatMap(({ apiServer }) => asList(asMapping(apiServer).certSANs));
  return sans.length > 0 ? { ...merged, apiServer: { ...asMapping(merged.apiServer), certSANs: sans } } : merged;
}

function operate(document: Mapping, operations: unknown, { version }: JsonPatch): Mapping {
  return withArgsByName(applyJsonPatch(version === 'v1beta4' ? withArgsAsList(document) : document, operations));
}

/** The patches that match a document, in kind's order. `prefix` is the path of their owner in the file. */
export function readPatches(draft: Draft, owner: Patches, prefix: string): Patch[] {
  const found: Patch[] = [];
  const add = (path: string, kind: string, apiVersion: string, apply: Patch['apply']) => {
    if (!isDocumentKind(kind))
      return draft.warn(path, `no effect, as in kind, which has no document of the kind "${kind}"`);
    if (apiVersion && !VERSIONS[kind].includes(apiVersion))
      return draft.warn(path, `no effect, as in kind: its apiVersion is not ${VERSIONS[kind].join(' or ')}`);
    const current = KUBEADM[draft.minor < 36 ? 0 : 1];
    if (KUBEADM.includes(apiVersion) && apiVersion !== current)
      draft.warn(path, `Skiff applies it. kind would not, because it uses ${current} for this Kubernetes version`);
    found.push({ path, kind, apply });
  };
  const parsed = (text: string, path: string, use: (value: unknown) => void) => {
    try {
      for (const document of splitDocuments(text)) {
        const value = parseYamlText(document.text, 'the patch');
        if (value !== null) use(value);
      }
    } catch (error) {
      draft.refuse(path, messageOf(error));
    }
  };
  for (const [i, text] of owner.kubeadmConfigPatches.entries()) {
    const path = `${prefix}kubeadmConfigPatches[${i}]`;
    parsed(text, path, (value) => {
      const patch = asMapping(value);
      add(path, String(patch.kind ?? ''), String(patch.apiVersion ?? ''), (document) => merge(document, patch));
    });
  }
  for (const [i, patch] of owner.kubeadmConfigPatchesJSON6902.entries()) {
    const path = `${prefix}kubeadmConfigPatchesJSON6902[${i}]`;
    const apiVersion = [patch.group, patch.version].filter(Boolean).join('/');
    parsed(patch.patch, path, (value) =>
      add(path, patch.kind, apiVersion, (document) => operate(document, value, patch)),
    );
  }
  return found;
}

export function patched(draft: Draft, kind: DocumentKind, base: Mapping, patches: readonly Patch[]): Mapping {
  let document = base;
  for (const patch of patches.filter((one) => one.kind === kind)) {
    try {
      document = patch.apply(document);
    } catch (error) {
      draft.refuse(patch.path, messageOf(error));
    }
  }
  return document;
}
