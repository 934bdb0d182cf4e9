// Tests how the console decodes keys, values and moments.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMoment, parseResponse } from "../../../../viz/ui/console/api.js";
import {
  encodeBytes,
  fragmentField,
  fromText,
  keyText,
  parseKey,
} from "../../../../viz/ui/console/bytes.js";

test("any bytes survive a URL fragment, and a typed key can contain them", () => {
  const bytes = String.fromCharCode(...Array(256).keys());
  assert.equal(fragmentField(`#view=keys&key=${encodeBytes(bytes)}`, "key"), bytes);
  assert.equal(parseKey(keyText("a\xff/")), "a\xff/");
  assert.equal(keyText(fromText("größe")), "größe");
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
