import { PORT_GRANTS, portGrantProblem } from '../../../kube/api/contracts/port-grants.ts';
import type { ConfigMap } from '../../../kube/api/core/v1.gen.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { admissionForbidden, objectOf } from '../admission/readers.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';

/** A mistyped grant would otherwise have no effect and no error. */
export const portGrantValidation = (): AdmissionPlugin => ({
  name: 'PortGrantValidation',
  handles: (operation, group, resource, subresource) =>
    (operation === 'CREATE' || operation === 'UPDATE') &&
    group === '' &&
    resource === 'configmaps' &&
    subresource === '',
  validate(request) {
    if (request.target.namespace !== PORT_GRANTS.namespace) return;
    const { metadata, data = {} } = objectOf<ConfigMap>(request);
    if (metadata.name !== PORT_GRANTS.name) return;
    for (const [key, value] of Object.entries(data)) {
      const problem = portGrantProblem(key, value);
      if (problem) throw admissionForbidden(request, `data[${quote(key)}]: ${problem}`);
    }
  },
});
