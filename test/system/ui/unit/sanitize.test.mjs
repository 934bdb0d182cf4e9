// Tests core/sanitize.js: making untrusted text safe to display.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatJson, sanitize, sanitizeBlock } from "../../../../viz/ui/core/sanitize.js";
import { event } from "./support.mjs";

test("ordinary text in any language is unchanged", () => {
  const texts = ["plain", "grüße", "日本語", "שלום", "مرحبا", "नमस्ते", "🙂", "<b>&amp;</b>", "a  b"];
  for (const text of texts) {
    assert.equal(sanitize(text), text);
  }
});

test("invisible and bidirectional control characters are shown as code points", () => {
  assert.equal(sanitize("a\u202eb"), "a⟨202e⟩b");
  assert.equal(sanitize("\u0000\n\r\t\u001b[31m"), "⟨0000⟩⟨000a⟩⟨000d⟩⟨0009⟩⟨001b⟩[31m");
  assert.equal(sanitize("x\u200by\u2066z\ufeff\u2069"), "x⟨200b⟩y⟨2066⟩z⟨feff⟩⟨2069⟩");
  assert.equal(sanitize("\u{e0041}"), "⟨e0041⟩");
  assert.equal(sanitize("\u2028\u2029\u00ad\u061c\u3164"), "⟨2028⟩⟨2029⟩⟨00ad⟩⟨061c⟩⟨3164⟩");
  assert.equal(sanitize("\ud800"), "⟨d800⟩");
});

test("emoji and Persian words keep the invisible characters that they need, and no others", () => {
  for (const text of ["\u2764\ufe0f", "\u{1f469}\u200d\u{1f4bb}", "می\u200cخواهم"]) {
    assert.equal(sanitize(text), text);
  }
  assert.equal(sanitize("a\ufe0fb\u200dc\u200cd"), "a⟨fe0f⟩b⟨200d⟩c⟨200c⟩d");
  assert.equal(sanitize("a\u{1f600}", 2), "a…");
});

test("long runs of combining marks are truncated", () => {
  assert.equal(sanitize(`z${"\u0301".repeat(50)}`), `z${"\u0301".repeat(3)}⟨…⟩`);
});

test("long text is truncated with an ellipsis", () => {
  assert.equal(sanitize("x".repeat(500), 10), `${"x".repeat(10)}…`);
  assert.equal(sanitize("x".repeat(10), 10), "x".repeat(10));
});

test("values that are not strings are converted to text", () => {
  assert.equal(sanitize(undefined), "");
  assert.equal(sanitize(null), "");
  assert.equal(sanitize(7), "7");
  assert.equal(sanitize({}), "[object Object]");
});

test("a block keeps its newlines and escapes other invisible characters", () => {
  assert.equal(sanitizeBlock("a\n  b\u202e", 100), "a\n  b⟨202e⟩");
  assert.match(sanitizeBlock("x".repeat(50), 10), /^x{10}\n… truncated after 10 characters$/);
});

test("formatted JSON keeps short values on one line", () => {
  assert.equal(formatJson({ a: 1, b: { c: [1, 2] } }), '{\n  "a": 1,\n  "b": {"c":[1,2]}\n}');
  assert.deepEqual(JSON.parse(formatJson(event(5))), event(5));
  assert.equal(formatJson({}), "{}");
});
