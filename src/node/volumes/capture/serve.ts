// The agent's side of a capture.

import * as v from 'valibot';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { strings, validate } from '../../../lib/validate.ts';
import { isGeneratedName } from '../images/volume-directory.ts';
import { beginCapture, type CaptureWork, finishCapture } from './capture.ts';

export async function serveCapture(
  operation: 'begin-capture' | 'finish-capture',
  call: Omit<CaptureWork, 'workspace'>,
  request: unknown,
): Promise<JsonObject> {
  const { workspace, names } = validate(v.object({ workspace: v.string(), names: strings }), request);
  const work = { ...call, workspace: call.volumes.workspace(workspace) };
  if (!names.every(isGeneratedName)) throw new Error('the request names a volume that Skiff did not create');
  if (operation === 'begin-capture') return beginCapture(work, names).then(() => ({}));
  const pause = validate(v.object({ pods: strings, pauseMs: v.number() }), request);
  const { captured, problem } = await finishCapture(work, { names, ...pause });
  return { captured: [...captured], problem };
}
