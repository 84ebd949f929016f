import { admissionSettings } from './server/admission.ts';
import { auditSettings } from './server/audit.ts';
import { authenticationSettings } from './server/authentication.ts';
import { authorizationSettings } from './server/authorization.ts';
import { backupSettings } from './server/backup.ts';
import { diagnosticSettings } from './server/diagnostics.ts';
import { encryptionSettings } from './server/encryption.ts';
import { etcdSettings } from './server/etcd.ts';
import { featureSettings } from './server/features.ts';
import { generalSettings } from './server/general.ts';
import { limitSettings } from './server/limits.ts';
import { servingSettings } from './server/serving.ts';

/** The settings of `skiff server`. Their names are kube-apiserver's where it has an equivalent. */
export const serverSettings = [
  ...generalSettings,
  ...servingSettings,
  ...authenticationSettings,
  ...auditSettings,
  ...admissionSettings,
  ...authorizationSettings,
  ...encryptionSettings,
  ...featureSettings,
  ...limitSettings,
  ...diagnosticSettings,
  ...etcdSettings,
  ...backupSettings,
];
