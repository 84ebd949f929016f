import { resolveModel } from '../schema/resolve.ts';
import { groupVersions } from './groups.ts';

/** The built-in kinds. Types are resolved lazily, to keep startup fast. */
export const model = resolveModel(groupVersions);
