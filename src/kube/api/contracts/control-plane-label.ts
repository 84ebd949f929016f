/** On the Node of each machine that runs a server. */
export const CONTROL_PLANE_LABEL = 'node-role.kubernetes.io/control-plane';
