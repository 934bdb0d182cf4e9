// Helpers for views that paint on a canvas: theme colors, element sizes, and a canvas that
// matches the display's pixel ratio.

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

/** Returns how much larger the stage is than at 1280×720, like --unit in styles/frame.css. */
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
