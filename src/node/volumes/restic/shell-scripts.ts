import { shellScript } from '../../../lib/process/shell-script.ts';

export const DIG_HOLES = shellScript('dig-holes.sh', import.meta.url);
