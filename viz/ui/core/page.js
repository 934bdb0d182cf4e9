// Where the page is: at one view and one moment. The URL fragment holds both, with the fields of
// that view, so reloading, Back, Forward and a copied link need no further code.
//
//   #view=health                                  the present
//   #view=overview&t=1767225600123456             a time in the past, in µs
//   #view=events&t=...&at=node0/1/163&n=170&f=x   the time of a selected event, and a search

export const VIEWS = "overview events checks health keys clients space leases metrics".split(" ");

/** Browsers limit the rate of history updates, so a series of small steps is written this often. */
const REPLACE_EVERY_MS = 200;
/** The fields that all views share. An archive has a `moment` of its own. */
const MOMENT_FIELDS = ["t", "at", "n", "moment"];

/** @typedef {{id: string, n: number}} EventRef An event's ID, and its ordinal or -1 if unknown. */
/**
 * @typedef {object} Move What changes. Everything that is omitted stays.
 * @property {string} [view] Another view starts without the fields of the current one.
 * @property {number} [at] µs, or 0 for now. It clears the selected event, unless that is given.
 * @property {EventRef|null} [event] Without `at`, the moment is the time of this event.
 * @property {Record<string, string>} [fields] Text. An empty text removes the field.
 * @property {Record<string, string>} [encodedFields] The same, but already percent-encoded.
 */

/** @param {string} text */
function encode(text) {
  return encodeURIComponent(text.toWellFormed()).replaceAll("%2F", "/");
}

export class Page {
  /** The fields of the fragment, still encoded. @type {Map<string, string>} */
  #fields = new Map();
  #timer = 0;
  /** The text of the banner, which belongs to the current view. */
  notice = "";
  /**
   * Asks for the page to be drawn. `streamed` is true if user input did not cause the change.
   * @type {(streamed?: boolean) => void}
   */
  changed = () => {};

  /** The view, or "" if the URL names none. */
  get view() {
    const view = this.field("view");
    return VIEWS.includes(view) ? view : "";
  }

  /** The time that the user has chosen in µs, or 0 for now. */
  get at() {
    return /^\d{1,16}$/.test(this.field("t")) ? Number(this.field("t")) : 0;
  }

  /** @returns {EventRef|null} The selected event, which is also the moment. */
  get event() {
    const [id, n] = [this.field("at"), this.field("n")];
    return id === "" ? null : { id, n: /^\d{1,10}$/.test(n) ? Number(n) : -1 };
  }

  /** A text that identifies the moment. */
  get moment() {
    return MOMENT_FIELDS.map((name) => this.#fields.get(name)).join();
  }

  /** The current fragment. The browser's own can be a moment behind. */
  get hash() {
    return this.href({});
  }

  /**
   * Returns a field of the current view, or "".
   * @param {string} name
   */
  field(name) {
    const text = this.encodedField(name) ?? "";
    return /[%+]/.test(text) ? (new URLSearchParams(`x=${text}`).get("x") ?? "") : text;
  }

  /** @param {string} name */
  encodedField(name) {
    return this.#fields.get(name);
  }

  /**
   * Returns the fragment to which go() would lead, for a link.
   * @param {Move} move
   */
  href({ view = this.view, at, event, fields = {}, encodedFields = {} }) {
    const stays = (/** @type {string} */ name) =>
      name !== "view" && (view === this.view || MOMENT_FIELDS.includes(name));
    const next = new Map([["view", view], ...[...this.#fields].filter(([name]) => stays(name))]);
    const texts = { ...fields };
    if (at !== undefined || event) texts["t"] = at ? String(Math.floor(at)) : "";
    if (at !== undefined || event !== undefined) {
      texts["at"] = event?.id ?? "";
      texts["n"] = event && event.n >= 0 ? String(event.n) : "";
    }
    for (const [name, text] of Object.entries(texts)) next.set(name, encode(text));
    for (const [name, text] of Object.entries(encodedFields)) next.set(name, text);
    const parts = [...next].filter(([, text]) => text !== "");
    return `#${parts.map((part) => part.join("=")).join("&")}`;
  }

  /**
   * Moves the page, and adds an entry to the browser's history.
   * @param {Move} move
   * @param {{replace?: boolean}} [options] With `replace`, Back skips this move. Use it for the
   *   steps of typing, dragging and playing.
   */
  go(move, { replace = false } = {}) {
    const hash = this.href(move);
    if (hash === this.hash) return;
    if (!replace) {
      this.flush();
      history.pushState(null, "", hash);
    } else if (this.#timer === 0) {
      this.#timer = setTimeout(() => this.flush(), REPLACE_EVERY_MS);
    }
    this.#adopt(hash);
  }

  /** @param {string} text */
  notify(text) {
    this.notice = text;
    this.changed();
  }

  /** Brings the browser's URL up to date. */
  flush() {
    if (this.#timer === 0) return;
    this.#cancel();
    history.replaceState(null, "", this.hash);
  }

  /**
   * Follows the browser to another fragment.
   * @param {string} hash
   */
  open(hash) {
    this.#cancel();
    this.#adopt(hash);
  }

  #cancel() {
    clearTimeout(this.#timer);
    this.#timer = 0;
  }

  /** @param {string} hash */
  #adopt(hash) {
    const { view } = this;
    const parts = hash.replace(/^#/, "").split("&");
    this.#fields = new Map(
      parts.map((part) => {
        const [name = "", ...rest] = part.split("=");
        return [name, rest.join("=")];
      }),
    );
    if (this.view !== view) this.notice = "";
    this.changed();
  }
}

export const page = new Page();
