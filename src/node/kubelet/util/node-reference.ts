/** The subject of node events. As in Kubernetes, the name stands in for the UID. */
export const nodeReference = (name: string) => ({ kind: 'Node', name, uid: name });
