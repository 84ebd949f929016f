import { PAGE, type ResultCursor, type RetryPage } from '../api/endpoints.ts';
import type { BatchRun } from './batch-run.ts';

/** The programs and other common files, then the inputs that have no result. The cursor counts over all of them. */
export async function retryPage({ files, ledger, data }: BatchRun, cursor: ResultCursor): Promise<RetryPage> {
  const common = [
    ...[...files.programs.values()].map((file) => ({ role: 'program' as const, file })),
    ...files.app.map((file) => ({ role: 'app' as const, file })),
    ...files.shared.map((file) => ({ role: 'shared' as const, file })),
    ...files.validator.map((file) => ({ role: 'validator' as const, file })),
  ];
  const inputAt = (index: number) => {
    const [file, unit] = [files.inputs[index], ledger.units[Math.floor(index / files.perUnit)]];
    const hasResult = typeof unit === 'object' && !Array.isArray(unit);
    return file && !hasResult ? { role: 'input' as const, file } : undefined;
  };
  const parts: RetryPage['parts'][number][] = [];
  let room = PAGE.bytes;
  for (let { input, offset } = cursor; input < common.length + files.inputs.length; ) {
    if (room === 0 || parts.length === PAGE.parts) return { parts, next: { input, offset } };
    const entry = common[input] ?? inputAt(input - common.length);
    if (entry && offset <= entry.file.size) {
      const { role, file } = entry;
      const size = Math.min(file.size - offset, room);
      const bytes = await data.read({ offset: file.offset + offset, size });
      parts.push({ role, name: file.name, size: file.size, offset, data: bytes.toString('base64') });
      room -= size;
      offset += size;
      if (offset < file.size) continue;
    }
    input++;
    offset = 0;
  }
  return { parts };
}
