import { expect, it } from 'vitest';
import { requestTarget } from './request-target.ts';

it.each([
  ['', '/'],
  ['healthz', '/healthz'],
  ['?q', '/?q'],
  ['/a%2Fb?c=d#e', '/a%2Fb?c=d'],
  ['/a[b]', '/a[b]'],
  ['/a|b[c]', '/a%7Cb%5Bc%5D'],
  ['/é %41', '/%C3%A9%20A'],
  ['/100%', '/100%25'],
  ['/100%?a', '/100%25%3Fa'],
  ['//app/health', '/health'],
  ['//health', '/'],
  ['///health', '///health'],
  ['http://elsewhere:1/health', '/health'],
])('requests the path %j as Kubernetes does', (written, sent) => expect(requestTarget(written)).toBe(sent));
