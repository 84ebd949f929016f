import { shellScript } from '../../../lib/process/shell-script.ts';

export const LIST_CHANGES = shellScript('list-changes.sh', import.meta.url);
