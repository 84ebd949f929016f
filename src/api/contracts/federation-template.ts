import type { KubeObject } from '../machinery/resource.ts';

/** Marks an object on a federation hub that runs in member clusters instead. */
export const TEMPLATE_LABEL = 'federation.skiff.dev/template';

/** The hub's own controllers and scheduler leave such an object alone. */
export const isFederationTemplate = ({ metadata }: KubeObject): boolean => metadata.labels?.[TEMPLATE_LABEL] === 'true';
