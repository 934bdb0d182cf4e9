// Tests how the console decodes keys, values and moments.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMoment, parseResponse } from "../../../../viz/ui/console/api.js";
import {
  decodeBytes,
  encodeBytes,
  fromText,
  keyText,
  restoreLineEnds,
} from "../../../../viz/ui/console/bytes.js";
import { markChanges } from "../../../../viz/ui/console/diff.js";

test("any bytes survive a URL fragment, and a key shows all of its text", () => {
  const bytes = String.fromCharCode(...Array(256).keys());
  assert.equal(decodeBytes(encodeBytes(bytes)), bytes);
  assert.equal(keyText("a\xff/"), "a\\xff/");
  assert.equal(keyText(fromText("größe")), "größe");
  assert.equal(keyText(fromText("語語").slice(0, 4)), "語\\xe8");
});

test("an edit keeps the line ends of the lines that it has not changed", () => {
  for (const [original, edited, expected] of [
    ["a\r\nb\r\n", "a\nnew\nb\n", "a\r\nnew\r\nb\r\n"],
    ["a\r\nb", "a\nb\nc", "a\r\nb\r\nc"],
    ["a\nb\r\n\n\r\nc\n", "x\nb\n\n\ny\n", "x\nb\r\n\n\r\ny\n"],
    ["", "a\n", "a\n"],
  ]) {
    assert.equal(restoreLineEnds(edited, original), expected);
  }
});

test("a diff marks each change within a line, and never half a character", () => {
  const changes = (lines) =>
    markChanges(lines).map((pieces, i) => {
      assert.equal(pieces.map(({ text }) => text).join(""), lines[i].slice(1));
      return pieces.filter(({ isChanged }) => isChanged).map(({ text }) => text);
    });
  const text = Array.from({ length: 1000 }, (_, i) => i).join();
  assert.deepEqual(changes([" same", `-a${text}`, `+b${text}end`]), [[], ["a", ""], ["b", "end"]]);
  assert.deepEqual(changes(["-\u{1f600}", "+\u{1f601}"]), [["\u{1f600}"], ["\u{1f601}"]]);
  assert.deepEqual(changes(["-\u{1f600}", "+\u{1fa00}"]), [["\u{1f600}"], ["\u{1fa00}"]]);
});

test("a response keeps all bits of a lease ID, and the text of values", () => {
  const value = ',"lease":12';
  assert.deepEqual(
    parseResponse(
      `{"key_base64":"/w==","value":${JSON.stringify(value)},"lease":9007199254740993}`,
    ),
    { key_base64: "/w==", key: "\xff", value, lease: "9007199254740993" },
  );
});

test("a moment is a revision, an age or a past time", () => {
  assert.deepEqual(parseMoment("4711"), { revision: 4711 });
  assert.deepEqual(parseMoment("2020-01-02T03:04:05.678901Z"), {
    time: "2020-01-02T03:04:05.678901Z",
  });
  assert.ok(Math.abs(Date.now() - Date.parse(parseMoment("2d").time) - 48 * 3600e3) < 60e3);
  for (const text of ["", "0", "noon", "2200-01-01"])
    assert.throws(() => parseMoment(text), /Enter a revision/);
});

test("a date without a time is local midnight", (t) => {
  const { TZ } = process.env;
  t.after(() => (TZ === undefined ? delete process.env.TZ : (process.env.TZ = TZ)));
  process.env.TZ = "Asia/Tokyo";
  assert.deepEqual(parseMoment("2020-01-02"), { time: "2020-01-01T15:00:00.000Z" });
});
