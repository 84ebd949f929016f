import type { AdmissionReaders } from '../admission/readers.ts';
import type { Authorizer } from '../interfaces/authorizer.ts';

export interface NodeRestrictionOptions {
  readonly readers: Pick<AdmissionReaders, 'pod' | 'node' | 'persistentVolumeClaim' | 'persistentVolume' | 'csiDriver'>;
  /** Whether a node may ask for tokens that none of its pods' volumes mentions. */
  readonly authorizer: Authorizer;
}
