// Vitest runs this before each test file. The modules that it imports run once in each worker.
import './resolve-imports.ts';
import './seed.ts';
import { expect } from 'vitest';
import { realClock } from '../../src/lib/async/clock.ts';
import { beginTestFile } from './needs.ts';

beginTestFile(expect.getState().testPath ?? '');

// Files share a worker, and after each Vitest restores all its spies again, even those on something that was `replace`d.
expect(Object.getOwnPropertyNames(realClock), 'an earlier test file has left its clock behind').toEqual([]);
