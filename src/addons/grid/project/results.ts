import type { Mutable } from '../../../kube/api/machinery/resource.ts';
import { PAGE, type ResultCursor, type ResultPage } from '../api/endpoints.ts';
import { filesOfOutput } from '../core/quorum.ts';
import type { BatchRun } from './batch-run.ts';

/** The finished units from the cursor on. Unfinished ones are left out. */
export async function resultPage(run: BatchRun, cursor: ResultCursor): Promise<ResultPage> {
  const { ledger, files, data, spec } = run;
  const perUnit = run.outputPaths.length;
  const page: Mutable<ResultPage> = { parts: [], failures: [] };
  let room = PAGE.bytes;
  for (let { input, offset } = cursor; input < ledger.units.length * perUnit; ) {
    if (room === 0 || page.parts.length + page.failures.length === PAGE.parts) {
      page.next = { input, offset };
      break;
    }
    const [position, index] = [Math.floor(input / perUnit), input % perUnit];
    const unit = ledger.units[position];
    const name = files.nameOf(position);
    const file = typeof unit === 'object' && !Array.isArray(unit) ? filesOfOutput(unit)[index] : undefined;
    if (typeof unit === 'string' && index === 0) page.failures.push({ name, message: unit });
    // A result that was validated between two pages is left out whole.
    if (!file) input += perUnit - 1 - index;
    else if (offset <= file.size) {
      const size = Math.min(file.size - offset, room);
      const bytes = await data.read({ offset: file.offset + offset, size });
      page.parts.push({
        name: spec.outputFiles ? `${name}/${spec.outputFiles[index]}` : name,
        size: file.size,
        offset,
        data: bytes.toString('base64'),
        sha256: file.sha256,
        ...(index < perUnit - 1 && { more: true }),
      });
      room -= size;
      offset += size;
      if (offset < file.size) continue;
    }
    input++;
    offset = 0;
  }
  await run.flush();
  return page;
}
