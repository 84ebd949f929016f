/** Lines of a YAML text are told as one complaint. */
export function strictError(complaints: readonly string[]): string {
  const lines = complaints.filter((complaint) => complaint.startsWith('line '));
  const others = complaints.filter((complaint) => !complaint.startsWith('line '));
  const all = lines.length > 0 ? [`yaml: unmarshal errors:\n  ${lines.join('\n  ')}`, ...others] : others;
  return `strict decoding error: ${all.join(', ')}`;
}
