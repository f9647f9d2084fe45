export interface DiffLine { kind: 'same' | 'added' | 'removed'; text: string }

/** The table for the longest common subsequence takes two bytes for each pair of lines. */
const PairsMax = 16_000_000;

const as = (kind: DiffLine['kind'], lines: string[]) => lines.map(text => ({ kind, text }));

/** Compares two texts by lines. If the changed parts are too long, they are shown as removed and added whole. */
export function diff(before: string, after: string): DiffLine[] {
  const old = before.split('\n');
  const now = after.split('\n');
  const shorter = Math.min(old.length, now.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && old[head] === now[head]) head++;
  while (head + tail < shorter && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  return [
    ...as('same', old.slice(0, head)),
    ...align(old.slice(head, old.length - tail), now.slice(head, now.length - tail)),
    ...as('same', old.slice(old.length - tail)),
  ];
}

function align(old: string[], now: string[]): DiffLine[] {
  const lines: DiffLine[] = [];
  let [left, right] = [0, 0];
  if (old.length * now.length <= PairsMax) {
    const width = now.length + 1;
    const common = new Uint16Array((old.length + 1) * width);
    const at = (row: number, column: number) => common[row * width + column]!;
    for (let row = old.length - 1; row >= 0; row--) {
      for (let column = now.length - 1; column >= 0; column--) {
        common[row * width + column] = old[row] === now[column] ? at(row + 1, column + 1) + 1 : Math.max(at(row + 1, column), at(row, column + 1));
      }
    }
    while (left < old.length && right < now.length) {
      const kind = old[left] === now[right] ? 'same' : at(left + 1, right) >= at(left, right + 1) ? 'removed' : 'added';
      lines.push({ kind, text: kind === 'added' ? now[right]! : old[left]! });
      if (kind !== 'added') left++;
      if (kind !== 'removed') right++;
    }
  }
  return [...lines, ...as('removed', old.slice(left)), ...as('added', now.slice(right))];
}
