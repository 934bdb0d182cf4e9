// Tests how the console decodes, shows and compares keys and values.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseResponse } from "../../../viz/ui/console/api.js";
import { encodeBytes, fragmentField, fromText, keyText, parseKey } from "../../../viz/ui/console/bytes.js";
import { describeValue, diffLines } from "../../../viz/ui/console/values.js";

test("any bytes survive a URL fragment, and a typed key can contain them", () => {
  const bytes = String.fromCharCode(...Array(256).keys());
  assert.equal(fragmentField(`#view=keys&key=${encodeBytes(bytes)}`, "key"), bytes);
  assert.equal(parseKey(keyText("a\xff/")), "a\xff/");
  assert.equal(keyText(fromText("größe")), "größe");
});

test("a response keeps all bits of a lease ID, and the text of values", () => {
  const value = ',"lease":12';
  assert.deepEqual(
    parseResponse(`{"key_base64":"/w==","value":${JSON.stringify(value)},"lease":9007199254740993}`),
    { key_base64: "/w==", key: "\xff", value, lease: "9007199254740993" });
});

test("values are shown as text, JSON or bytes, and Secrets are recognized", () => {
  const titleOf = (value) => describeValue("a", value).title;
  assert.deepEqual(["", "a\nb", "{", "[1]", "\0", "k8s\0\xff", "k8s:enc:aescbc"].map(titleOf),
    ["Empty", "Text", "Text", "JSON", "Binary", "Binary", "Encrypted by Kubernetes"]);
  assert.deepEqual(describeValue("a", '{"a, ":[1e999,{ }]}').lines,
    ["{", '  "a, ": [', "    1e999,", "    { }", "  ]", "}"]);
  const secret = '{"kind":"Secret","apiVersion":"v1","metadata":{"name":"db"}}';
  assert.deepEqual([describeValue("a", secret).isSecret, describeValue("/r/secrets/a", "x").isSecret,
    describeValue("a", "x").isSecret], [true, true, false]);
});

test("a diff has the changed lines with their context", () => {
  assert.deepEqual(diffLines([..."abcdefghijk"], [..."aXcdefghijkZ"]),
    [" a", "-b", "+X", " c", " d", " …", " j", " k", "+Z"]);
  assert.deepEqual(diffLines(["a"], ["a"]), []);
  const lines = (name) => Array.from({ length: 5000 }, (_, i) => name + i);
  assert.equal(diffLines(lines("a"), lines("b")).length, 10_000);
});
