import { admissionForbidden } from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';

/** Lets everything through: of use in lists of plugins alone. */
export const alwaysAdmit = (): AdmissionPlugin => ({ name: 'AlwaysAdmit', handles: () => false });

/** Refuses whatever would change something, for tests. */
export function alwaysDeny(): AdmissionPlugin {
  const deny = (request: AdmissionRequest) => {
    throw admissionForbidden(request, 'admission control is denying all modifications');
  };
  return { name: 'AlwaysDeny', handles: () => true, admit: deny, validate: deny };
}
