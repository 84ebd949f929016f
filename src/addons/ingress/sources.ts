import { gatewaySource } from './gateway/definition.ts';
import type { SourceDefinition } from './model/source.ts';
import { ingressSource } from './v1/definition.ts';

/** Where listeners conflict, the earlier source wins. */
export const sources: readonly SourceDefinition[] = [ingressSource, gatewaySource];
