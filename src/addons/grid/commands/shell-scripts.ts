import { shellScript } from '../../../lib/process/shell-script.ts';

export const POD = shellScript('pod.sh', import.meta.url);
export const VALIDATOR = shellScript('validator.sh', import.meta.url);
export const WORKER = shellScript('worker.sh', import.meta.url);
