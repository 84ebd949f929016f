import { scriptFile } from '../../../lib/process/shell-script.ts';
import { POD, VALIDATOR, WORKER } from './shell-scripts.ts';

/** The script's exit codes for what a retry cannot fix, and for leaving its node to another pod of the batch. */
export const EXIT = { misconfigured: 78, makeRoom: 75 };

export const WORKER_SCRIPT = scriptFile(POD + WORKER, {
  variables: { misconfigured: EXIT.misconfigured, make_room: EXIT.makeRoom, image_flag: '--image' },
});

export const VALIDATOR_SCRIPT = scriptFile(POD + VALIDATOR, {
  variables: { misconfigured: EXIT.misconfigured, member: 'validator', image_flag: '--validator-image' },
});
