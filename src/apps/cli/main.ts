// Runs the CLI from source: node src/apps/cli/main.ts. The built CLI's entry point is launcher.ts.
import { enableCompileCache } from 'node:module';

enableCompileCache();
const { run } = await import('./main-program.ts');
await run(process.argv);
