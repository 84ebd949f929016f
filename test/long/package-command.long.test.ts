import { describe } from 'vitest';
import { packageScenarios } from '../e2e/package-scenarios.ts';
import { whyNoContainers, whyNoKubectl, whyNoProgram } from '../e2e/requirements.ts';

const reason = whyNoContainers() ?? whyNoKubectl() ?? whyNoProgram('helm', 'docker-registry', 'skopeo', 'curl');
if (reason) console.log(`end-to-end tests of packages are skipped: ${reason}`);

describe.skipIf(reason !== undefined)('skiff package', () => packageScenarios('packages'));
