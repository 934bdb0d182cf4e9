// What the browser keeps of a student's work. Each item has a key of its own, so that neither a
// damaged item nor another tab affects the rest. A position is stored as a link (link.js).
//
//   graftd-lessons/1/speed          a number
//   graftd-lessons/1/place          the latest position
//   graftd-lessons/1/solution/KEY   the latest solution of an exercise
//   graftd-lessons/1/experiments    one position per line, the latest first
//
// The 1 is the version of this form. Later releases must read test/fixtures/formats/progress-1.

import { checksumOf, readLink, writeLink } from "./link.js";

const PREFIX = "graftd-lessons/1/";
const EXPERIMENTS_MAX = 50;
/** Browsers allow about five million characters, and the solutions need room too. */
const EXPERIMENTS_CHARACTERS_MAX = 1_000_000;

/** @typedef {import("./link.js").Position} Position */

/**
 * Identifies the lesson of a position.
 * @param {Pick<Position, "id"|"script">} position
 */
function lessonKeyOf({ id, script }) {
  return script === null ? id : `script-${checksumOf(script)}`;
}

/**
 * Returns null for anything but an intact link.
 * @param {string} link
 */
function readStoredLink(link) {
  try {
    return link.startsWith("#v=") ? readLink(link) : null;
  } catch {
    return null;
  }
}

/**
 * Returns true if Back leads from `later` to `earlier`, or if they are equal.
 * @param {Position} later
 * @param {Position} earlier
 */
function continues(later, earlier) {
  return (
    later.id === earlier.id &&
    later.script === earlier.script &&
    later.step === earlier.step &&
    earlier.commands.every((command, i) => command === later.commands[i])
  );
}

export class Progress {
  /** The items that the storage has refused. They last as long as the page. */
  #unsaved = new Map();
  #parsed = { text: "", experiments: /** @type {Position[]} */ ([]) };

  /**
   * @param {() => Pick<Storage, "getItem"|"setItem">} storage It throws if the browser has none.
   */
  constructor(storage) {
    this.storage = storage;
  }

  /** False if some of the work will be lost with the page. */
  get isDurable() {
    return this.#unsaved.size === 0;
  }

  /** NaN if none is stored. */
  get speed() {
    return parseFloat(this.#read("speed"));
  }

  set speed(speed) {
    this.#write("speed", String(speed));
  }

  get place() {
    return readStoredLink(this.#read("place"));
  }

  /** @param {Position} position */
  keepPlace(position) {
    this.#write("place", writeLink(position));
  }

  /** @param {Pick<Position, "id"|"script">} lesson */
  solutionOf(lesson) {
    return readStoredLink(this.#read(`solution/${lessonKeyOf(lesson)}`));
  }

  /**
   * The solution that this one replaces becomes an experiment.
   * @param {Position} position
   */
  keepSolution(position) {
    const earlier = this.solutionOf(position);
    if (earlier) this.keepExperiment(earlier);
    this.#write(`solution/${lessonKeyOf(position)}`, writeLink(position));
  }

  /** The latest first. */
  get experiments() {
    const text = this.#read("experiments");
    if (text !== this.#parsed.text) {
      const experiments = text.split("\n").flatMap((link) => readStoredLink(link) ?? []);
      this.#parsed = { text, experiments };
    }
    return this.#parsed.experiments;
  }

  /**
   * Makes a position the latest experiment. Of two that differ only in length, the longer remains.
   * @param {Position} position
   */
  keepExperiment(position) {
    const { experiments } = this;
    const latest = experiments.find((each) => continues(each, position)) ?? position;
    const all = [latest, ...experiments.filter((each) => !continues(latest, each))];
    if (all.length > EXPERIMENTS_MAX) {
      // Many tries in one lesson must not push out the only attempt at another.
      const [most = []] = [...Map.groupBy(all, lessonKeyOf).values()].sort(
        (a, b) => b.length - a.length,
      );
      all.splice(most.length > 1 ? all.findLastIndex((each) => most.includes(each)) : -1, 1);
    }
    const links = all.map(writeLink);
    while (links.length > 1 && links.join().length > EXPERIMENTS_CHARACTERS_MAX) links.pop();
    this.#write("experiments", links.join("\n"));
  }

  /**
   * @param {string} name
   * @returns {string}
   */
  #read(name) {
    try {
      return this.#unsaved.get(name) ?? this.storage().getItem(PREFIX + name) ?? "";
    } catch {
      return "";
    }
  }

  /**
   * @param {string} name
   * @param {string} value
   */
  #write(name, value) {
    try {
      this.storage().setItem(PREFIX + name, value);
      this.#unsaved.delete(name);
    } catch {
      this.#unsaved.set(name, value);
    }
  }
}
