// Static checks on the web UI's source files that the type checker cannot make: injection safety,
// unused modules, formatting and color contrast.

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const UI_DIR = join(dirname(fileURLToPath(import.meta.url)), "../../../../viz/ui");

function filesOf(directory) {
  return readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    if (statSync(path).isDirectory()) return name === "vendor" ? [] : filesOf(path);
    return [path];
  });
}

const FILES = filesOf(UI_DIR).map((path) => ({
  name: relative(UI_DIR, path),
  text: readFileSync(path, "utf8"),
}));
const SCRIPTS = FILES.filter((file) => file.name.endsWith(".js"));
const INDEX = FILES.filter((file) => file.name.endsWith(".html"))
  .map((file) => file.text)
  .join("");
const STYLE = FILES.filter((file) => file.name.endsWith(".css"))
  .map((file) => file.text)
  .join("");

const BANNED = [
  /innerHTML/i,
  /(set|parse)HTML/,
  /outerHTML/,
  /insertAdjacentHTML/,
  /document\.write/,
  /\beval\b/,
  /new Function/,
  /setAttribute/,
  // Preact passes these properties to the element as they are.
  /\bstyle: ["'`][\w-]+:|cssText/,
  /\bon[A-Za-z]+: ["'`]/,
  /\bh\(\s*"(script|style|iframe|object|embed|base|link|meta)"/,
  /srcdoc/,
  /createContextualFragment/,
  /DOMParser/,
  /javascript:/,
  /setTimeout\(\s*["'`]/,
  /import\(/,
];

test("no script turns text into markup or code", () => {
  for (const { name, text } of SCRIPTS) {
    const code = text.replace(/\/\*\*[^]*?\*\//g, "");
    for (const pattern of BANNED) assert.equal(code.match(pattern)?.[0], undefined, name);
  }
});

test("only the page's state and the frame touch the address", () => {
  const owners = /^(core\/(page|startup_token)\.js|views\/frame\/|lessons\/)/;
  for (const { name, text } of SCRIPTS.filter((file) => !owners.test(file.name))) {
    assert.doesNotMatch(text, /location\.(hash|replace|assign)|(push|replace)State/, name);
  }
});

test("the document has no inline script, style or handler", () => {
  assert.doesNotMatch(INDEX, /<script(?![^>]*\ssrc=)/);
  assert.doesNotMatch(INDEX, /<style|\sstyle=|\son\w+=/);
});

test("nothing is loaded from another origin", () => {
  for (const { name, text } of FILES) {
    const urls = text.match(/https?:\/\/[^\s"'`)]+/g) ?? [];
    assert.deepEqual(
      urls.filter((one) => !one.startsWith("http://www.w3.org/")),
      [],
      name,
    );
    assert.doesNotMatch(text, /@import(?! "\w[\w/.]*")|url\((?!#)/, name);
  }
});

test("every URL is relative, so that a proxy can serve the UI under a path prefix", () => {
  for (const { name, text } of SCRIPTS) {
    const code = text.replace(/\/\*\*[^]*?\*\//g, "");
    assert.doesNotMatch(code, /["'`}]\/(api|ws|log|ingest|core|views)\b/, name);
  }
  assert.doesNotMatch(INDEX, /(href|src)="\//);
});

// Returns the modules that the script `name` imports statically, directly or indirectly.
function importedBy(name, found = new Set()) {
  const { text } = SCRIPTS.find((file) => file.name === name);
  for (const [, path] of text.matchAll(/^(?:import|\} from)\b[^;]*?"(\.[^"]+)";$/gm)) {
    const next = join(dirname(name), path);
    if (!found.has(next) && !next.startsWith("vendor/")) importedBy(next, found.add(next));
  }
  return found;
}

test("every module is used", () => {
  const roots = [
    "app.js",
    "lessons.js",
    "lessons/file/main.js",
    "lessons/file/worker.js",
    "core/types.js",
    "lessons/types.js",
  ];
  const used = new Set(roots.flatMap((name) => [name, ...importedBy(name)]));
  assert.deepEqual(
    SCRIPTS.map((file) => file.name).filter((name) => !used.has(name)),
    [],
  );
});

test("lines have at most 100 columns, and no file marks unfinished work", () => {
  for (const { name, text } of FILES) {
    const lines = text.split("\n");
    if (name.endsWith(".js")) {
      lines.forEach((line, at) => assert.ok([...line].length <= 100, `${name}:${at + 1} is long`));
    }
    assert.doesNotMatch(text, new RegExp("TO" + "DO|FIX" + "ME"), name);
  }
});

test("no file contains emoji, which need a font that may be missing", () => {
  for (const { name, text } of FILES) assert.doesNotMatch(text, /\p{Extended_Pictographic}/u, name);
});

test("the console and the panels share no class that one of them styles everywhere", () => {
  const sheets = [["console"], ["frame", "stage", "panels", "events"]].map((names) =>
    names.map((name) => FILES.find((file) => file.name === `styles/${name}.css`).text).join(""),
  );
  for (const [own, other] of [sheets, [...sheets].reverse()]) {
    const unscoped = [...own.matchAll(/(?:^|\})\s*\.([\w-]+)(?= \{|,)/gm)].map(([, name]) => name);
    assert.deepEqual(
      unscoped.filter((name) => new RegExp(`\\.${name}(?![\\w-])`).test(other)),
      [],
    );
  }
});

// ---- Colors ----

// Returns the relative luminance of "#rrggbb" as defined by WCAG 2.
function luminance(hex) {
  const parts = [1, 3, 5].map((at) => parseInt(hex.slice(at, at + 2), 16) / 255);
  const [r, g, b] = parts.map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

function contrast(a, b) {
  const [high, low] = [luminance(a), luminance(b)].sort((x, y) => y - x);
  return (high + 0.05) / (low + 0.05);
}

// Returns the [light, dark] values of the CSS custom property `--name`.
function token(name) {
  const pair = STYLE.match(new RegExp(`--${name}: light-dark\\((#\\w{6}), (#\\w{6})\\)`));
  if (pair) return [pair[1], pair[2]];
  const one = STYLE.match(new RegExp(`--${name}: (#\\w{6})`));
  return [one[1], one[1]];
}

test("text has a contrast of at least 4.5 on every background, in both themes", () => {
  for (const foreground of ["text", "muted", "ok", "warn", "bad", "info", "store"]) {
    for (const background of ["page", "card", "panel", "chosen"]) {
      [0, 1].forEach((theme) => {
        const ratio = contrast(token(foreground)[theme], token(background)[theme]);
        assert.ok(
          ratio >= 4.5,
          `${foreground} on ${background}, theme ${theme}: ${ratio.toFixed(2)}`,
        );
      });
    }
  }
  assert.ok(contrast(token("bad")[0], token("bad-ground")[0]) >= 4.5);
});

test("borders of controls have a contrast of at least 3", () => {
  [0, 1].forEach((theme) => assert.ok(contrast(token("edge")[theme], token("page")[theme]) >= 3));
});

test("term numbers have a contrast of at least 5: black on six colors, white on the seventh", () => {
  for (let term = 0; term < 7; term += 1) {
    const foreground = term === 6 ? "#ffffff" : "#000000";
    assert.ok(contrast(token(`t${term}`)[0], foreground) >= 5, `term color ${term}`);
  }
});

// Linear RGB matrices that simulate the absence of one cone type (Machado, Oliveira and Fernandes
// 2009).
const VISIONS = {
  normal: [
    [1, 0, 0],
    [0, 1, 0],
    [0, 0, 1],
  ],
  protan: [
    [0.152286, 1.052583, -0.204868],
    [0.114503, 0.786281, 0.099216],
    [-0.003882, -0.048116, 1.051998],
  ],
  deutan: [
    [0.367322, 0.860646, -0.227968],
    [0.280085, 0.672501, 0.047413],
    [-0.01182, 0.04294, 0.968881],
  ],
  tritan: [
    [1.255528, -0.076749, -0.178779],
    [-0.078411, 0.930809, 0.147602],
    [0.004733, 0.691367, 0.3039],
  ],
};
// OKLab (Ottosson 2020): linear RGB to cone responses, and their cube roots to L, a and b.
const CONES = [
  [0.4122214708, 0.5363325363, 0.0514459929],
  [0.2119034982, 0.6806995451, 0.1073969566],
  [0.0883024619, 0.2817188376, 0.6299787005],
];
const OKLAB = [
  [0.2104542553, 0.793617785, -0.0040720468],
  [1.9779984951, -2.428592205, 0.4505937099],
  [0.0259040371, 0.7827717662, -0.808675766],
];

function multiply(matrix, vector) {
  return matrix.map((row) => row.reduce((sum, part, at) => sum + part * vector[at], 0));
}

function oklab(hex, vision) {
  const light = [1, 3, 5]
    .map((at) => parseInt(hex.slice(at, at + 2), 16) / 255)
    .map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
  const simulatedRgb = multiply(VISIONS[vision], light).map((c) => Math.min(Math.max(c, 0), 1));
  return multiply(OKLAB, multiply(CONES, simulatedRgb).map(Math.cbrt));
}

test("U12: the colors of adjacent terms differ by at least 10 for four types of color vision", () => {
  const fills = Array.from({ length: 7 }, (_, term) => token(`t${term}`)[0]);
  // Sanity check: in OKLab, white has lightness 1 and black has 0.
  assert.ok(Math.abs(oklab("#ffffff", "normal")[0] - oklab("#000000", "normal")[0] - 1) < 1e-3);
  const minima = Object.keys(VISIONS).map((vision) => {
    const colors = fills.map((hex) => oklab(hex, vision));
    const distance = colors.map((color, at) => {
      const next = colors[(at + 1) % colors.length];
      return 100 * Math.hypot(...color.map((part, axis) => part - next[axis]));
    });
    return [vision, Math.min(...distance)];
  });
  console.log(
    `# U12: adjacent terms differ by at least ${minima
      .map(([vision, distance]) => `${distance.toFixed(1)} (${vision})`)
      .join(", ")}; the goal is 10`,
  );
  for (const [vision, distance] of minima) assert.ok(distance >= 10, `${vision}: ${distance}`);
});

test("terms and members have no red, orange, yellow or pink, which would suggest trouble", () => {
  for (const name of "t0 t1 t2 t3 t4 t5 t6 m0 m1 m2 m3 m4".split(" ")) {
    for (const color of token(name)) {
      const [, a, b] = oklab(color, "normal");
      const hue = ((Math.atan2(b, a) * 180) / Math.PI + 360) % 360;
      assert.ok(hue > 130 && hue < 310, `${name}: ${color} has the hue ${hue}`);
    }
  }
});
