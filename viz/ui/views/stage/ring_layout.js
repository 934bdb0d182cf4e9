// The geometry of the ring of nodes, in pixels. Uses no DOM.

import { clamp } from "../../core/time.js";

/** The width of the widest label, and the height of a label with three lines, at zoom 1. */
const LABEL = { width: 150, height: 56 };
/** The width that the labels on the left need, at zoom 1. */
const LEFT_PX = 108;
/** How far a menu may reach above and to the right of the ring's box, at zoom 1. */
const OVERHANG = { top: 32, right: 16 };
/** In a narrower box, the labels are above and below the nodes instead of beside them. */
const WIDE_PX = 500;
/** The sizes in such a box. `margin` is beside the outer nodes, and `stretch` limits rx / ry. */
const NARROW = { radius: 26, labelHeight: LABEL.height, margin: 30, stretch: 1.15 };

/** @typedef {{x: number, y: number}} Point */
/** @typedef {Point & {width: number, height: number}} Box `x` and `y` are its top left corner. */
/** @typedef {Point & {label: "left"|"right"|"above"|"below"}} Place */

export class RingLayout {
  /**
   * @param {string[]} names
   * @param {string[][]} sides See sidesOf().
   * @param {{width: number, height: number}} size
   * @param {number} zoom
   * @param {typeof NARROW} [narrow]
   */
  constructor(names, sides, { width, height }, zoom, narrow = NARROW) {
    /** The nodes clockwise from the top. They move only if no line could separate the sides. */
    this.order = sides.every((side) => startsOf(names, side).length <= 1) ? names : sides.flat();
    this.size = { width, height };
    this.zoom = zoom;
    this.isWide = width >= WIDE_PX * zoom;
    const count = names.length;
    this.radius =
      zoom *
      clamp((this.isWide ? 200 : 160) / Math.max(count, 1), 16, this.isWide ? 34 : narrow.radius);
    this.isCrowded = this.radius < 25 * zoom;
    const labelHeight = (this.isWide ? 30 : narrow.labelHeight) * zoom;
    /** True if the label of the top node has room beside it. */
    this.isLarge = this.isWide && count <= 5;
    const above = this.radius + (this.isLarge ? 14 * zoom : labelHeight);
    const below = this.radius + (this.isWide && count % 2 === 1 ? 14 * zoom : labelHeight);
    // With an odd number of nodes, none is at the bottom of the ellipse.
    const lowest = count % 2 === 1 ? Math.cos(Math.PI / Math.max(count, 2)) : 1;
    this.ry = count === 1 ? 0 : Math.max((height - above - below) / (1 + lowest), 40);
    const beside = this.radius + (this.isWide ? LABEL.width * 0.8 : narrow.margin) * zoom;
    this.rx = Math.min(width / 2 - beside, this.ry * (this.isLarge ? 0.95 : narrow.stretch));
    // The ring moves to the left, so that a menu fits into the top right corner.
    const x = this.isLarge ? Math.max(this.rx + this.radius + LEFT_PX * zoom, 0.42 * width) : width;
    this.center = { x: Math.min(x, width / 2), y: count === 1 ? height / 2 : above + this.ry };
    /** @type {Map<string, Place>} */
    this.places = new Map(
      this.order.map((name, i) => [name, { ...this.#pointAt(i), label: this.#labelSide(i) }]),
    );
    /** One line for each side but the largest. @type {[Point, Point][]} */
    this.partitions = [...sides]
      .sort((a, b) => b.length - a.length)
      .slice(1)
      .map((side) => this.#separate(side));
  }

  /**
   * @param {string} name
   * @returns {Place} The center, if the ring lacks that node.
   */
  placeOf(name) {
    return this.places.get(name) ?? { ...this.center, label: "below" };
  }

  /** @param {number} position A place in `order`, or a fraction between two. */
  #angleAt(position) {
    return (position / this.order.length) * 2 * Math.PI - Math.PI / 2;
  }

  /** @param {number} position */
  #pointAt(position) {
    const angle = this.#angleAt(position);
    return {
      x: this.center.x + this.rx * Math.cos(angle),
      y: this.center.y + this.ry * Math.sin(angle),
    };
  }

  /**
   * @param {number} position
   * @returns {Place["label"]}
   */
  #labelSide(position) {
    const angle = this.#angleAt(position);
    const across = Math.cos(angle);
    if (this.isWide && Math.abs(across) > 0.2) return across > 0 ? "right" : "left";
    if (this.isLarge && position === 0) return "left";
    return Math.sin(angle) < -0.1 ? "above" : "below";
  }

  /**
   * Returns a line through the midpoints between the ends of `side` and their other neighbors.
   * @param {string[]} side
   * @returns {[Point, Point]}
   */
  #separate(side) {
    const [start = 0] = startsOf(this.order, side);
    const between = (/** @type {number} */ position) => {
      const [a, b] = [this.#pointAt(position - 1), this.#pointAt(position)];
      return { x: (a.x + b.x) / 2, y: (a.y + b.y) / 2 };
    };
    const [from, to] =
      this.order.length === 2
        ? [this.#pointAt(0.5), this.#pointAt(1.5)]
        : [between(start), between(start + side.length)];
    const overhang = (70 * this.zoom) / distance(from, to);
    return [along(from, to, -overhang), along(from, to, 1 + overhang)];
  }

  /**
   * Returns the fraction of the way from `from` to `to` at which a partition lies, or else 0.5.
   * @param {Point} from
   * @param {Point} to
   */
  crossing(from, to) {
    const fractions = this.partitions
      .map(([a, b]) => {
        const side = (/** @type {Point} */ p) =>
          (b.x - a.x) * (p.y - a.y) - (b.y - a.y) * (p.x - a.x);
        return side(from) / (side(from) - side(to));
      })
      .filter((fraction) => fraction > 0 && fraction < 1);
    return fractions.length > 0 ? Math.min(...fractions) : 0.5;
  }

  /**
   * Returns the top left corner for a box beside the node `name` that covers as little as possible.
   * @param {string} name
   * @param {{width: number, height: number}} box
   * @returns {Point}
   */
  placeBeside(name, { width, height }) {
    const own = this.placeOf(name);
    let [best, lowestCost] = [{ x: 0, y: 0 }, Infinity];
    const right = this.size.width + (this.isWide ? OVERHANG.right * this.zoom : 0);
    const top = this.isWide ? -OVERHANG.top * this.zoom : 0;
    for (let x = Math.max(right - width, 0); x >= 0; x -= 8) {
      for (let y = top; y <= Math.max(this.size.height - height, 0); y += 8) {
        const box = { x, y, width, height };
        let cost =
          6 * Math.hypot(clamp(own.x, x, x + width) - own.x, clamp(own.y, y, y + height) - own.y);
        for (const [other, place] of this.places) {
          cost += (other === name ? 50 : 2) * overlap(box, this.#nodeBox(place));
          cost += overlap(box, this.#labelBox(place)) * (other === name ? 2 : 0.7);
        }
        if (cost < lowestCost) [best, lowestCost] = [{ x, y }, cost];
      }
    }
    return best;
  }

  /** @param {Point} place */
  #nodeBox({ x, y }) {
    const reach = this.radius + 8 * this.zoom;
    return { x: x - reach, y: y - reach, width: 2 * reach, height: 2 * reach };
  }

  /** @param {Place} place */
  #labelBox({ x, y, label }) {
    const [width, height] = [0.7 * LABEL.width * this.zoom, 0.7 * LABEL.height * this.zoom];
    const [dx = 0, dy = 0] = { left: [-1, 0], right: [1, 0], above: [0, -1], below: [0, 1] }[label];
    return {
      x: x - width / 2 + dx * (this.radius + width / 2),
      width,
      height,
      y: y - height / 2 + dy * (this.radius + height / 2),
    };
  }
}

/**
 * Returns the point at `fraction` of the way from `from` to `to`.
 * @param {Point} from
 * @param {Point} to
 * @param {number} fraction
 */
export function along(from, to, fraction) {
  return { x: from.x + (to.x - from.x) * fraction, y: from.y + (to.y - from.y) * fraction };
}

/**
 * Never returns 0, so that callers can divide by the result.
 * @param {Point} from
 * @param {Point} to
 */
export function distance(from, to) {
  return Math.hypot(to.x - from.x, to.y - from.y) || 1;
}

/**
 * Returns the position of a message that has traveled `way`, and keeps `gap` right of its link.
 * @param {Point} from
 * @param {Point} to
 * @param {number} way
 * @param {number} gap
 */
export function keepRight(from, to, way, gap) {
  const { x, y } = along(from, to, way / distance(from, to));
  const side = gap / distance(from, to);
  return { x: x - (to.y - from.y) * side, y: y + (to.x - from.x) * side };
}

/**
 * Returns the positions in the circular `order` at which a run of the nodes of `side` begins.
 * @param {string[]} order
 * @param {string[]} side
 */
function startsOf(order, side) {
  return order.flatMap((name, i) =>
    side.includes(name) && !side.includes(order.at(i - 1) ?? "") ? [i] : [],
  );
}

/**
 * Returns the area that two boxes share.
 * @param {Box} a
 * @param {Box} b
 */
function overlap(a, b) {
  const width = Math.min(a.x + a.width, b.x + b.width) - Math.max(a.x, b.x);
  const height = Math.min(a.y + a.height, b.y + b.height) - Math.max(a.y, b.y);
  return Math.max(width, 0) * Math.max(height, 0);
}
