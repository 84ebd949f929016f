import { conditionsSchema, defineCrd, schema } from '../../../kube/component-base/crd-schema.ts';
import { GROUP } from './names.ts';
import { admissionchecks } from './resources.ts';
import { NO_MULTIKUEUE, objectName } from './schemas.ts';

const { string, object, rules } = schema;

const controllerName = string('The controller that sets its state in each Workload.', {
  minLength: 1,
  maxLength: 316,
  ...rules(
    ['self == oldSelf', 'field is immutable'],
    [`self != '${GROUP}/multikueue'`, `MultiKueue is not supported by Skiff; ${NO_MULTIKUEUE}`],
    [
      `self != '${GROUP}/provisioning-request'`,
      "Kueue's provisioning controller is not supported by Skiff; name a controller of your own",
    ],
  ),
});

export const admissionCheckCrd = defineCrd(admissionchecks, {
  description: 'A condition that another controller must confirm before a workload with quota starts.',
  statusSubresource: true,
  required: ['spec'],
  columns: [
    { name: 'Controller', jsonPath: '.spec.controllerName' },
    { name: 'Active', jsonPath: ".status.conditions[?(@.type=='Active')].status" },
  ],
  properties: {
    spec: object(
      '',
      {
        controllerName,
        parameters: object(
          'An object that configures it, for its controller to read.',
          { apiGroup: objectName(''), kind: string('', { maxLength: 63 }), name: objectName('') },
          { required: ['apiGroup', 'kind', 'name'] },
        ),
      },
      { required: ['controllerName'] },
    ),
    status: object('Its controller sets the condition Active.', { conditions: conditionsSchema }),
  },
});
