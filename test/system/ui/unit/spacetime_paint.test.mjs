// Tests how views/stage/spacetime_paint.js draws message arrows, in sparse and dense diagrams.

import assert from "node:assert/strict";
import { test } from "node:test";

const COLORS = {
  "--bad": "#bb0000",
  "--edge": "#eeeeee",
  "--store": "#ffaa00",
  "--info": "#0000ff",
};

globalThis.document = { documentElement: { dataset: {} } };
globalThis.getComputedStyle = () => ({ getPropertyValue: (name) => COLORS[name] ?? "" });
class FakePath {
  steps = [];
  moveTo(...at) {
    this.steps.push(["move", ...at]);
  }
  lineTo(...at) {
    this.steps.push(["line", ...at]);
  }
}
globalThis.Path2D = FakePath;
const { paintArrows } = await import("../../../../viz/ui/views/stage/spacetime_paint.js");

function message(sent, more = {}) {
  return {
    sent,
    end: sent + 1,
    sentAt: sent * 10,
    endAt: sent * 10 + 10,
    from: 0,
    to: 1,
    kind: "AppendEntries",
    lost: false,
    reply: false,
    routine: false,
    ...more,
  };
}

// A fake canvas context that records each stroke with its style, and each filled arrowhead.
class FakeCanvas extends FakePath {
  strokes = [];
  heads = [];
  setLineDash(dash) {
    this.dash = dash;
  }
  beginPath() {
    this.steps = [];
  }
  stroke({ steps } = this) {
    this.strokes.push({
      color: this.strokeStyle,
      alpha: this.globalAlpha,
      width: this.lineWidth,
      dash: this.dash ?? [],
      steps,
    });
  }
  fill() {
    assert.equal(this.fillStyle, this.strokeStyle);
    this.heads.push(this.steps);
  }
}

// A diagram counts as dense when it has less than two pixels of width per arrow.
const paintSparse = (arrows, more) => paint(arrows, arrows.length * 2, more);
const paintDense = (arrows, more) => paint(arrows, arrows.length * 2 - 1, more);

function paint(arrows, width, { chain = [], boundaries = [], cursorEnd = 1e9 } = {}) {
  const canvas = new FakeCanvas();
  canvas.canvas = { width };
  const marks = paintArrows(
    canvas,
    cursorEnd,
    arrows,
    (us) => us,
    { boundaries, yOf: (lane) => lane * 100 },
    new Set(chain),
  );
  assert.deepEqual(canvas.dash ?? [], [], "the dash pattern is reset");
  return { strokes: canvas.strokes, heads: canvas.heads, marks };
}

const styles = ({ strokes }) =>
  strokes.map(({ color, alpha, width, dash }) => [color, alpha, width, dash]);

test("replies are dashed, votes have their own color, heartbeats are thin, and all have heads", () => {
  const painted = paintSparse([
    message(1),
    message(5, { reply: true }),
    message(7, { kind: "RequestVote" }),
    message(9, { routine: true }),
  ]);
  assert.deepEqual(styles(painted), [
    ["#0000ff", 1, 1.5, []],
    ["#0000ff", 1, 1.5, [12, 6]],
    ["#ffaa00", 1, 1.5, []],
    ["#eeeeee", 0.55, 1, []],
  ]);
  // The line goes from the send to the receipt, where the arrowhead is.
  assert.deepEqual(painted.strokes[0].steps, [
    ["move", 10, 0],
    ["line", 20, 100],
  ]);
  assert.deepEqual(
    painted.heads.map(([tip]) => tip),
    [10, 50, 70, 90].map((at) => ["move", at + 10, 100]),
  );
});

test("dense arrows form one thin path per color, with causes and lost messages on top", () => {
  const painted = paintDense(
    [
      message(5, { lost: true }),
      message(7),
      message(1),
      message(3, { reply: true }),
      message(9, { routine: true }),
    ],
    { chain: [7, 8] },
  );
  assert.deepEqual(styles(painted), [
    ["#0000ff", 1, 1, []],
    ["#eeeeee", 0.55, 1, []],
    ["#bb0000", 1, 1.5, [2, 3]],
    ["#bb0000", 1, 2, []],
    ["#bb0000", 1, 2, []],
    ["#0000ff", 1, 3, []],
  ]);
  assert.deepEqual(painted.strokes[0].steps, [
    ["move", 10, 0],
    ["line", 20, 100],
    ["move", 30, 0],
    ["line", 40, 100],
  ]);
  assert.deepEqual(
    painted.heads.map(([tip]) => tip),
    [["move", 80, 100]],
  );
});

test("a lost message ends partway, in a cross", () => {
  const {
    strokes: [line, ...cross],
    heads,
    marks,
  } = paintSparse([message(10, { lost: true })]);
  const [start, [step, x, y]] = line.steps;
  assert.deepEqual([start, step, x, Math.round(y)], [["move", 100, 0], "line", 105.5, 55]);
  assert.equal(cross.length, 2);
  assert.deepEqual(heads, []);
  assert.deepEqual(
    marks.map((mark) => [mark.n, Math.round(mark.y)]),
    [
      [10, 0],
      [11, 55],
      [10, 28],
    ],
  );
});

test("a message that a partition drops ends at the partition line", () => {
  const { marks } = paintSparse([message(10, { lost: true, to: 4 })], { boundaries: [2] });
  assert.equal(marks[1].y, 150);
});

test("arrows after the cursor are faded, and the causes of the selected event are thick", () => {
  const later = paintSparse([message(1), message(3)], { cursorEnd: 3 });
  assert.deepEqual(
    later.strokes.map(({ alpha }) => alpha),
    [1, 0.3],
  );
  const caused = paintSparse([message(1), message(3)], { chain: [3, 4] });
  assert.deepEqual(
    caused.strokes.map(({ alpha, width }) => [alpha, width]),
    [
      [1, 1.5],
      [1, 3],
    ],
  );
});

test("a message that takes hours is clipped far outside the canvas and keeps its slope", () => {
  for (const painter of [paintSparse, paintDense]) {
    const {
      strokes: [
        {
          steps: [, [, x, y]],
        },
      ],
    } = painter([message(0, { endAt: 4e9 })]);
    assert.equal(x, 9999);
    assert.ok(Math.abs(y - (100 * 9999) / 4e9) < 1e-9);
  }
});
