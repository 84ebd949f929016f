import type {
  DownwardAPIVolumeFile,
  KeyToPath,
  ProjectedVolumeSource,
  Volume,
  VolumeProjection,
} from '../../../../kube/api/core/v1.gen.ts';
import { dns1123SubdomainProblems } from '../../../../kube/api/machinery/names.ts';
import {
  between,
  duplicate,
  forbiddenIf,
  invalid,
  invalidIf,
  missing,
  present,
  required,
  satisfies,
} from '../../../../kube/api/validation/constraints.ts';
import {
  descendingPath,
  dnsLabel,
  dnsSubdomain,
  tokenLifetime,
  unixId,
  volumeFilePath,
} from '../../../../kube/api/validation/formats.ts';
import {
  at,
  custom,
  define,
  each,
  firstError,
  optional,
  type Rule,
  rules,
  union,
  when,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import { compareQuantities } from '../../../../kube/schema/scalars/quantity.ts';
import { memoized } from '../../../../lib/collections/lookup.ts';
import { claimTemplateMetadata } from '../shared/template-metadata.ts';
import { claimSpec } from '../storage/persistent-volume-claim.ts';
import {
  csiDriverName,
  hasLongPortal,
  iscsiTarget,
  LONG_PORTAL,
  secondSource,
  sharedSources,
  sourcesWithSecret,
} from '../storage/volume-sources.ts';
import { mlDsaKeyType, podCertificateProjection, trustBundleProjection } from './certificate-projections.ts';
import { containerResourceField, podField } from './downward-api.ts';
import { pullPolicy } from './pod-containers.ts';
import type { PodScope } from './pod-scope.ts';

const fileMode = between(0, 0o777, 'must be a number between 0 and 0777 (octal), both inclusive');
const keyToPath = define<KeyToPath>(() => ({
  key: required(),
  path: required(volumeFilePath),
  mode: fileMode,
  user: unixId,
}));

/** Kubernetes reports these errors at the volume source, without `items[i]`. */
const downwardFile = define<DownwardAPIVolumeFile>(() =>
  at(
    '../..',
    { path: required(volumeFilePath) },
    when(
      ({ fieldRef }) => fieldRef,
      {
        fieldRef: podField(
          'metadata.annotations',
          'metadata.labels',
          'metadata.name',
          'metadata.namespace',
          'metadata.uid',
        ),
        resourceFieldRef: at(
          '..',
          invalid('fieldRef and resourceFieldRef can not be specified simultaneously', () => 'resource'),
        ),
      },
      {
        resourceFieldRef: [
          at('..', present('one of fieldRef and resourceFieldRef is required')),
          containerResourceField(required()),
        ],
      },
    ),
    { mode: fileMode, user: unixId },
  ),
);

/** The context is the set of paths that the projected volume has so far. */
const freePath = <P>(shown: (file: string, source: P) => unknown): Rule<{ readonly path: string }, Set<string>, P> =>
  at(
    '../../../../..',
    invalidIf(
      ({ path }, _, taken) => path && taken.size === taken.add(path).size,
      'conflicting duplicate paths',
      ({ path }, source) => shown(path, source),
    ),
  );

const keyedProjection = define<NonNullable<VolumeProjection['secret']>, Set<string>>(() => ({
  name: required(),
  items: each(
    keyToPath,
    freePath((_, { name = '' }) => name),
  ),
}));

const certificatePath = define<string, Set<string>>(() => [
  volumeFilePath,
  at(
    '../../../..',
    invalidIf((path, _, taken) => taken.size === taken.add(path).size, 'conflicting duplicate paths'),
  ),
]);

const projected = define<ProjectedVolumeSource>(() => ({
  defaultMode: fileMode,
  defaultUser: unixId,
  sources: withContext(
    () => new Set<string>(),
    each(
      {
        secret: keyedProjection,
        configMap: keyedProjection,
        downwardAPI: {
          items: each(
            downwardFile,
            freePath((file) => file),
          ),
        },
        serviceAccountToken: {
          expirationSeconds: tokenLifetime,
          path: at('../../../../path', required(volumeFilePath)),
          user: unixId,
        },
        clusterTrustBundle: [trustBundleProjection, { path: required(certificatePath), user: unixId }],
        podCertificate: [
          podCertificateProjection,
          {
            credentialBundlePath: optional(certificatePath),
            keyPath: optional(certificatePath),
            certificateChainPath: optional(certificatePath),
            user: unixId,
          },
        ],
      },
      forbiddenIf(
        (source) => Object.values(source).filter(Boolean).length > 1,
        'may not specify more than 1 volume type per source',
      ),
    ),
  ),
}));

/** The PersistentVolumeClaim that is created for an ephemeral volume. */
const claimName = ({ name }: Volume, { pod }: PodScope) => pod?.metadata.name && name && `${pod.metadata.name}-${name}`;

function claimNameProblems(_source: unknown, volume: Volume, scope: PodScope) {
  const name = claimName(volume, scope);
  return name ? dns1123SubdomainProblems(name).map((problem) => `PVC name "${name}": ${problem}`) : undefined;
}

const { cinder, storageos } = sourcesWithSecret(rules({ name: required() }));

const source = define<Volume, PodScope>(() =>
  union({
    members: {
      emptyDir: {
        sizeLimit: forbiddenIf(
          (size) => compareQuantities(size, '0') < 0,
          'SizeLimit field must be a valid resource quantity',
        ),
        mode: between(0, 0o1777, 'must be a number between 0 and 01777 (octal), both inclusive'),
      },
      hostPath: sharedSources.hostPath,
      gitRepo: { repository: required(), directory: descendingPath },
      gcePersistentDisk: sharedSources.gcePersistentDisk,
      awsElasticBlockStore: sharedSources.awsElasticBlockStore,
      secret: { secretName: required(), defaultMode: fileMode, defaultUser: unixId, items: each(keyToPath) },
      nfs: sharedSources.nfs,
      iscsi: [
        { targetPortal: required() },
        iscsiTarget('must be valid format starting with iqn, eui, or naa', []),
        at(
          '../name',
          invalidIf(
            (iscsi, { name }) => hasLongPortal(name, iscsi),
            LONG_PORTAL,
            (_, { name }) => name,
          ),
        ),
      ],
      glusterfs: sharedSources.glusterfs,
      flocker: sharedSources.flocker,
      persistentVolumeClaim: { claimName: required() },
      rbd: sharedSources.rbd,
      cinder,
      cephfs: sharedSources.cephfs,
      quobyte: sharedSources.quobyte,
      downwardAPI: { defaultMode: fileMode, defaultUser: unixId, items: each(downwardFile) },
      fc: sharedSources.fc,
      flexVolume: sharedSources.flexVolume,
      configMap: { name: required(), defaultMode: fileMode, defaultUser: unixId, items: each(keyToPath) },
      azureFile: sharedSources.azureFile,
      vsphereVolume: sharedSources.vsphereVolume,
      photonPersistentDisk: sharedSources.photonPersistentDisk,
      portworxVolume: sharedSources.portworxVolume,
      azureDisk: sharedSources.azureDisk,
      storageos,
      projected,
      scaleIO: sharedSources.scaleIO,
      csi: { driver: csiDriverName, nodePublishSecretRef: { name: required(at('../../name', dnsSubdomain)) } },
      ephemeral: [
        { volumeClaimTemplate: required({ metadata: claimTemplateMetadata, spec: claimSpec }) },
        at(
          '../name',
          satisfies(claimNameProblems, (_, { name }) => name),
        ),
      ],
      image: { reference: whenParent((_, { pod }) => pod, required()), pullPolicy: optional(pullPolicy) },
    },
    further: secondSource,
    none: missing('must specify a volume type'),
  }),
);

const ephemeralClaims = memoized(
  (scope: PodScope) => new Set(scope.spec.volumes?.map((volume) => volume.ephemeral && claimName(volume, scope))),
);

export const podVolumes = define<readonly Volume[], PodScope>(() =>
  each(
    firstError(
      [source, { name: required([dnsLabel, when((name, _, { volumes }) => volumes.has(name), duplicate())]) }],
      // Only valid volumes can be mounted.
      custom((volume, _, { volumes }) => void volumes.set(volume.name, volume)),
    ),
    {
      projected: { sources: each({ podCertificate: mlDsaKeyType }) },
      persistentVolumeClaim: {
        claimName: invalidIf(
          (name, _, scope) => name && ephemeralClaims(scope).has(name),
          'must not reference a PVC that gets created for an ephemeral volume',
        ),
      },
    },
  ),
);
