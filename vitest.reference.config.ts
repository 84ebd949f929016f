import { defineConfig } from 'vitest/config';
import unit from './vitest.config.ts';

// Comparisons with output recorded from Kubernetes. Run with: make test-release PARTS=reference
export default defineConfig({ test: { ...unit.test, include: ['{src,test}/**/*.reference.test.ts'], exclude: [] } });
