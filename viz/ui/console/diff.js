// Finds the changes within the lines of a diff.

/** @typedef {{text: string, isChanged: boolean}} Piece */

/** Text of this length that both lines have separates two changes. */
const ANCHOR_CHARS = 32;

/** @param {string} text @param {number} at */
const splitsCharacter = (text, at) => (text.codePointAt(at - 1) ?? 0) > 0xffff;

/**
 * Cuts two texts into pairs of parts, which are either equal or a change.
 * @param {string} a
 * @param {string} b
 * @returns {string[][]}
 */
function align(a, b) {
  const length = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < length && a[start] === b[start]) start += 1;
  if (splitsCharacter(a, start)) start -= 1;
  while (start + end < length && a.at(-1 - end) === b.at(-1 - end)) end += 1;
  if (splitsCharacter(a, a.length - end)) end -= 1;
  const [head, tail] = [a.slice(0, start), a.slice(a.length - end)];
  const [x, y] = [a.slice(start, a.length - end), b.slice(start, b.length - end)];
  const middle = (x.length >> 1) - Number(splitsCharacter(x, x.length >> 1));
  const anchor = x.slice(middle, middle + ANCHOR_CHARS);
  const at = y.includes(anchor, middle) ? y.indexOf(anchor, middle) : y.lastIndexOf(anchor);
  const changes =
    anchor.length === ANCHOR_CHARS && at >= 0
      ? [...align(x.slice(0, middle), y.slice(0, at)), ...align(x.slice(middle), y.slice(at))]
      : [[x, y]];
  return [[head, head], ...changes, [tail, tail]];
}

/**
 * Compares each removed line with the added line that replaces it.
 * @param {string[]} lines Each begins with "+", "-" or a space.
 * @returns {Piece[][]} The pieces of each line, without its sign.
 */
export function markChanges(lines) {
  const marked = lines.map((line) => [{ text: line.slice(1), isChanged: line[0] !== " " }]);
  const signs = lines.map((line) => line[0]).join("");
  for (const { index, 1: removed = "", 2: added = "" } of signs.matchAll(/(-+)(\+*)/g)) {
    for (let i = index; i < index + Math.min(removed.length, added.length); i += 1) {
      const pairs = align(lines[i]?.slice(1) ?? "", lines[i + removed.length]?.slice(1) ?? "");
      for (const side of [0, 1]) {
        /** @type {Piece[]} */
        const pieces = (marked[i + side * removed.length] = []);
        for (const pair of pairs) {
          const piece = { text: pair[side] ?? "", isChanged: pair[0] !== pair[1] };
          const last = pieces.at(-1);
          if (last?.isChanged === piece.isChanged) last.text += piece.text;
          else pieces.push(piece);
        }
      }
    }
  }
  return marked;
}
