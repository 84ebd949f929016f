// Vitest runs this before each test file. The modules that it imports run once in each worker.
import './resolve-imports.ts';
import './seed.ts';
import { expect } from 'vitest';
import { beginTestFile } from './needs.ts';

beginTestFile(expect.getState().testPath ?? '');
