// Formats times, durations and numbers, and estimates the server's clock and the event rate.

/**
 * Rounds to an integer and adds thousands separators.
 * @param {number} value
 */
export function formatCount(value) {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+(?!\d))/g, ",");
}

/**
 * Returns "1 message" or "1,200 messages".
 * @param {number} count
 * @param {string} noun Its plural ends in "s".
 */
export function countOf(count, noun) {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * @param {number} value
 * @param {number} low
 * @param {number} high Takes precedence if it is less than `low`.
 */
export function clamp(value, low, high) {
  return Math.min(Math.max(value, low), high);
}

/**
 * @param {number} value
 * @param {number} width
 */
function padded(value, width) {
  return String(value).padStart(width, "0");
}

/**
 * The start of 2001. Smaller timestamps come from a clock without a date, such as the simulator's.
 */
const EPOCH_US = 978_307_200_000_000;

/**
 * Formats local time as "12:03:04.1234", or a timestamp without a date as seconds: "1.5658".
 * @param {number} us
 */
export function timeOfDay(us) {
  if (!Number.isFinite(us)) return "";
  if (us < EPOCH_US) return (us / 1e6).toFixed(4);
  const date = new Date(Math.floor(us / 1000));
  return `${clockTime(date.getTime())}.${padded(Math.floor((us % 1e6) / 100), 4)}`;
}

/**
 * Formats local time as "12:03:04".
 * @param {number} ms
 */
export function clockTime(ms) {
  const date = new Date(ms);
  const parts = [date.getHours(), date.getMinutes(), date.getSeconds()];
  return parts.map((part) => padded(part, 2)).join(":");
}

/**
 * Formats local time as "12:03:04", or as "24 Nov, 12:03:04" if the day differs from that of `now`.
 * @param {number} us
 * @param {number} now µs
 */
export function dayTime(us, now) {
  const [day, today] = [us, now].map((time) =>
    new Date(time / 1000).toLocaleDateString("en-GB", { day: "numeric", month: "short" }),
  );
  return day === today ? clockTime(us / 1000) : `${day}, ${clockTime(us / 1000)}`;
}

/**
 * Rewrites each RFC 3339 time in UTC within `text` as local time: "2026-12-29 14:05:00.25+01:00".
 * @param {string} text
 */
export function localizeTimes(text) {
  return text.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, (time, fraction = "") => {
    const date = new Date(time);
    const day = `${date.getFullYear()}-${padded(date.getMonth() + 1, 2)}-${padded(
      date.getDate(),
      2,
    )}`;
    const offset = date.toTimeString().replace(/.*?GMT(...)(..).*/, "$1:$2");
    return `${day} ${clockTime(date.getTime())}${fraction.replace(/\.?0+$/, "")}${offset}`;
  });
}

/** For each unit: the limit below which it is used, its length (both in µs), and its name. */
const UNITS = /** @type {const} */ ([
  [90e6, 1e6, "s"],
  [90 * 60e6, 60e6, "minutes"],
  [36 * 3600e6, 3600e6, "hours"],
  [Infinity, 86400e6, "days"],
]);

/**
 * Formats a duration as "0.4 ms", "36 ms", "680 ms", "9.1 s", "75 s" or "10 minutes".
 * @param {number} us
 */
export function formatDuration(us) {
  if (us < 9950) return `${Math.round(us / 100) / 10}\u00a0ms`;
  if (us < 999_500) return `${Math.round(us / 1000)}\u00a0ms`;
  if (us < 9_950_000) return `${(us / 1e6).toFixed(1)}\u00a0s`;
  const [, unitUs, name] = UNITS.find(([below]) => us < below) ?? UNITS[3];
  return `${Math.round(us / unitUs)}\u00a0${name}`;
}

/** Measures events per second over the last two seconds. */
export class Rate {
  constructor() {
    /** @type {{at: number, count: number}[]} */
    this.samples = [];
  }

  /**
   * @param {number} count
   * @param {number} now ms
   */
  add(count, now) {
    const last = this.samples.at(-1);
    if (last && now - last.at < 100) last.count += count;
    else this.samples.push({ at: now, count });
  }

  /** @param {number} now ms */
  perSecond(now) {
    while (this.samples.length > 0 && now - (this.samples[0]?.at ?? now) > 2000) {
      this.samples.shift();
    }
    return this.samples.reduce((sum, sample) => sum + sample.count, 0) / 2;
  }
}

const SIMULTANEOUS_US = 500;

/**
 * Returns the time since the incident's first step, such as "+36 ms". Returns the time of day for
 * the first step itself.
 * @param {import("./timeline.js").Step} step
 * @param {import("./timeline.js").Step|undefined} first
 */
export function formatStepTime(step, first = step) {
  if (step === first) return clockTime(step.at / 1000);
  const elapsed = step.at - first.at;
  return elapsed < SIMULTANEOUS_US ? "at once" : `+${formatDuration(elapsed)}`;
}

/**
 * Formats a size as "512 B", "1.5 KiB" or "20 MiB".
 * @param {number} bytes
 */
export function formatSize(bytes) {
  const power = clamp(Math.floor(Math.log2(bytes) / 10), 0, 3);
  const value = bytes / 1024 ** power;
  return `${Number(value.toFixed(value < 10 ? 1 : 0))}\u00a0${["", "Ki", "Mi", "Gi"][power]}B`;
}
