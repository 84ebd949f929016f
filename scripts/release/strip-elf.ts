/**
 * A 64-bit ELF file without what the loader never reads: section headers, symbols and debug information. strip(1) handles
 * only the architecture that it was built for.
 */
export function stripElf(file: Buffer): Buffer {
  if (file.toString('latin1', 0, 6) !== '\x7fELF\x02\x01') throw new Error('not a 64-bit little-endian ELF file');
  const [table, entrySize, count] = [Number(file.readBigUInt64LE(32)), file.readUInt16LE(54), file.readUInt16LE(56)];
  const ends = Array.from({ length: count }, (_, index) => {
    const header = table + index * entrySize;
    return Number(file.readBigUInt64LE(header + 8) + file.readBigUInt64LE(header + 32));
  });
  const stripped = Buffer.from(file.subarray(0, Math.max(table + count * entrySize, ...ends)));
  // e_shoff, then e_shnum and e_shstrndx.
  return stripped.fill(0, 40, 48).fill(0, 60, 64);
}
