/** On the Node of a local worker: the name of the first node of its machine. They are retired together. */
export const MACHINE_ANNOTATION = 'skiff.dev/machine';
