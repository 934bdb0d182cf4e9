// Helpers for views that paint on a canvas: theme colors, cached element sizes, and a canvas that
// matches the display's pixel ratio.

import { el, setAttribute } from "./dom.js";
import { useLayoutEffect, useRef, useState } from "./html.js";

export const FONT = "13px system-ui, sans-serif";
const STEPS = [1, 2, 5];
const root = document.documentElement;

// ---- colors ----

/** @type {Record<string, string>} */
let colors = {};
let dark = false;
/** @type {MediaQueryList|undefined} */
let prefersDark;

/**
 * Returns the value of the CSS color variable `name` in the current theme.
 * @param {string} name
 */
export function themeColor(name) {
  colors[name] ??= readColor(name);
  return colors[name];
}

/** @param {number} term */
export function termFill(term) {
  return themeColor(term > 0 ? `t${(term - 1) % 7}` : "edge");
}

/** @param {string} name */
function readColor(name) {
  const values = getComputedStyle(root)
    .getPropertyValue(`--${name}`)
    .match(/#[0-9a-f]{6}/gi);
  return (dark && values?.[1]) || values?.[0] || "";
}

/** Clears the color cache if the theme has changed. Returns true for the dark theme. */
export function syncTheme() {
  const { theme } = root.dataset;
  prefersDark ??= matchMedia("(prefers-color-scheme: dark)");
  const isDark = theme === "dark" || (theme !== "light" && prefersDark.matches);
  if (dark !== isDark) colors = {};
  dark = isDark;
  return dark;
}

// ---- element sizes ----

/** Returns how much larger the stage is than at 1280×720, like --unit in advanced.css. */
export function stageZoom() {
  return Math.min(Math.max(Math.min(innerWidth / 1280, innerHeight / 720), 1), 2);
}

/** @typedef {{width: number, height: number}} Size In CSS pixels. */

/**
 * Returns the size of an element, and renders the component again when that changes.
 * @param {{current: Element|null}} ref An element that the component always renders.
 * @returns {Size} Zero in the first render, and while the element is not displayed.
 */
export function useSize(ref) {
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return undefined;
    const measure = () => {
      const { clientWidth: width, clientHeight: height } = element;
      setSize((old) => (old.width === width && old.height === height ? old : { width, height }));
    };
    // Changing the layout within the observer's callback is an error, so it waits for a frame.
    const resizes = new ResizeObserver(() => requestAnimationFrame(measure));
    resizes.observe(element);
    measure();
    return () => resizes.disconnect();
  }, [ref]);
  return size;
}

/** @type {WeakMap<Element, Size>} */
const sizes = new WeakMap();
/** @type {ResizeObserver|undefined} */
let observer;

/** `notify` is called when an element measured by sizeOf() changes its size. */
export const resizeHook = { notify: () => {} };

/**
 * Returns the element's size as of the last frame. Reading it from the element during drawing would
 * force a synchronous layout.
 * @param {Element} element
 * @returns {Size} Zero while the element is not displayed.
 */
export function sizeOf(element) {
  const cached = sizes.get(element);
  if (cached) return cached;
  observer ??= new ResizeObserver((changes) => {
    for (const { target } of changes) measure(target);
    resizeHook.notify();
  });
  observer.observe(element);
  return measure(element);
}

/** @param {Element} element */
function measure(element) {
  const size = { width: element.clientWidth, height: element.clientHeight };
  sizes.set(element, size);
  return size;
}

// ---- canvas ----

/** @typedef {Size & {zoom: number}} Picture A size in units of which each is `zoom` pixels. */

/**
 * Returns the ref for a canvas that fills a box of the class "picture". After a render, the canvas
 * is cleared and painted, unless it is too small.
 * @param {(context: CanvasRenderingContext2D, picture: Picture) => void} paint
 * @param {unknown[]} [inputs] If given, the canvas is painted only when one of them, its size or
 *   the theme has changed.
 */
export function useCanvas(paint, inputs) {
  const ref = useRef(/** @type {HTMLCanvasElement|null} */ (null));
  const size = useSize(ref);
  const zoom = stageZoom();
  const ratio = Math.min(devicePixelRatio || 1, 3) * zoom;
  const isDark = syncTheme();
  useLayoutEffect(
    () => {
      const [width, height] = [size.width / zoom, size.height / zoom];
      const context = ref.current?.getContext("2d");
      if (width < 20 || height < 20 || !context) return;
      const { canvas } = context;
      const [columns, rows] = [Math.round(width * ratio), Math.round(height * ratio)];
      if (canvas.width !== columns) canvas.width = columns;
      if (canvas.height !== rows) canvas.height = rows;
      context.setTransform(ratio, 0, 0, ratio, 0, 0);
      context.clearRect(0, 0, width, height);
      // Setting the font forces a style recalculation even if the value is unchanged.
      if (context.font !== FONT) context.font = FONT;
      paint(context, { width, height, zoom });
    },
    inputs && [...inputs, size, zoom, ratio, isDark],
  );
  return ref;
}

/** A canvas that fills its enclosing box. */
export class CanvasBox {
  /** @param {string} label The description for screen readers. */
  constructor(label) {
    this.canvas = el("canvas", { role: "img", "aria-label": label });
    this.box = el("div", { class: "picture" }, this.canvas);
    /** The size in the units of the context, each of which is `zoom` pixels. */
    this.width = 0;
    this.height = 0;
    this.zoom = 1;
  }

  /** @param {string} label */
  describe(label) {
    setAttribute(this.canvas, "aria-label", label);
  }

  /**
   * Resizes and clears the canvas.
   * @returns {CanvasRenderingContext2D|null} Null if the box is too small to paint in.
   */
  begin() {
    syncTheme();
    const zoom = stageZoom();
    const ratio = Math.min(devicePixelRatio || 1, 3) * zoom;
    const { width, height } = sizeOf(this.box);
    Object.assign(this, { width: width / zoom, height: height / zoom, zoom });
    const context = this.canvas.getContext("2d");
    if (this.width < 20 || this.height < 20 || !context) return null;
    const [w, h] = [Math.round(this.width * ratio), Math.round(this.height * ratio)];
    if (this.canvas.width !== w) this.canvas.width = w;
    if (this.canvas.height !== h) this.canvas.height = h;
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, this.width, this.height);
    // Setting the font forces a style recalculation even if the value is unchanged.
    if (context.font !== FONT) context.font = FONT;
    return context;
  }
}

/**
 * @param {CanvasRenderingContext2D} context
 * @param {number} x
 * @param {number} y
 * @param {number} radius
 */
export function fillCircle(context, x, y, radius) {
  context.beginPath();
  context.arc(x, y, radius, 0, 2 * Math.PI);
  context.fill();
}

/**
 * Returns about `count` round values between `from` and `to`, for an axis.
 * @param {number} from
 * @param {number} to
 * @param {number} count
 */
export function ticks(from, to, count) {
  const raw = (to - from) / Math.max(count, 1);
  if (!(raw > 0) || !Number.isFinite(raw)) return [];
  const power = 10 ** Math.floor(Math.log10(raw));
  const step = (STEPS.find((factor) => factor * power >= raw) ?? 10) * power;
  const values = [];
  for (let value = Math.ceil(from / step) * step; value <= to; value += step) values.push(value);
  return values;
}
