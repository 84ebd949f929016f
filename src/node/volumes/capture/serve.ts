// The agent's side of a capture.
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import type { Fields } from '../../../lib/json-fields.ts';
import { isGeneratedName } from '../images/volume-directory.ts';
import { beginCapture, type CaptureWork, finishCapture } from './capture.ts';

export async function serveCapture(
  operation: 'begin-capture' | 'finish-capture',
  call: Omit<CaptureWork, 'workspace'>,
  request: Fields,
): Promise<JsonObject> {
  const [work, names] = [
    { ...call, workspace: call.volumes.workspace(request.string('workspace')) },
    request.strings('names'),
  ];
  if (!names.every(isGeneratedName)) throw new Error('the request names a volume that Skiff did not create');
  if (operation === 'begin-capture') return beginCapture(work, names).then(() => ({}));
  const { captured, problem } = await finishCapture(work, {
    names,
    pods: request.strings('pods'),
    pauseMs: request.number('pauseMs'),
  });
  return { captured: [...captured], problem };
}
