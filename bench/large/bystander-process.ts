/** The bystander of the server in the first argument. Sends a message when it has begun, and answers one with its latencies. */
import { once } from 'node:events';
import { describeLatencies, startBystander } from './bystander.ts';

const stop = await startBystander(process.argv[2] ?? '');
process.send?.('started');
await once(process, 'message');
process.send?.(describeLatencies(await stop()), () => process.disconnect?.());
