// The cluster view: the nodes in a ring, with their links and the menu of the chosen node.

import { el, setAttribute, setText } from "../core/dom.js";
import { sidesOf } from "../core/links.js";
import { sizeOf, stageZoom } from "../core/paint.js";
import { nodeNames } from "../core/roles.js";
import { NodeMenu } from "./node_menu.js";
import { RingLayout } from "./ring_layout.js";
import { RingLinks } from "./ring_links.js";
import { RingNode } from "./ring_node.js";

export const NODES_SHOWN = 16;

/** @typedef {import("../core/store.js").Store} Store */

export class ClusterView extends HTMLElement {
  constructor() {
    super();
    this.key = "";
    /** @type {Map<string, RingNode>} */
    this.nodes = new Map();
    /** @type {RingLayout|null} */
    this.layout = null;
    this.links = new RingLinks();
    this.menu = new NodeMenu();
    /** The node whose menu is open, or "". */
    this.chosen = "";
    this.more = el("p", { class: "note" });
    this.ring = el(
      "div",
      { class: "ring", role: "group", "aria-label": "nodes" },
      this.links.element,
    );
    this.onChange = () => {};
  }

  connectedCallback() {
    this.append(this.ring, this.more);
    document.addEventListener("pointerdown", ({ target }) => {
      if (target instanceof Element && !target.closest(".ring-node, .node-menu")) this.closeMenu();
    });
  }

  /** Returns true if a menu was open. The focus returns from the menu to its node. */
  closeMenu() {
    if (this.chosen === "") return false;
    if (this.menu.element.contains(document.activeElement)) {
      this.nodes.get(this.chosen)?.element.focus();
    }
    this.#choose("");
    return true;
  }

  /** @param {string} name */
  #choose(name) {
    this.chosen = name;
    for (const [other, { element }] of this.nodes) {
      setAttribute(element, "aria-expanded", other === name);
    }
    // The menu follows its node in the order of the Tab key.
    if (this.nodes.has(name)) this.nodes.get(name)?.element.after(this.menu.element);
    else this.menu.element.remove();
    this.key = "";
    this.onChange();
  }

  /** @param {Store} store */
  draw(store) {
    const state = store.shownState;
    const size = sizeOf(this.ring);
    if (!state || size.width === 0) return;
    const names = nodeNames(state);
    const shown = names.slice(0, NODES_SHOWN);
    this.#createNodes(shown);
    const { model, cursorAt } = store;
    const quorum = Math.floor((model.voters.length || names.length) / 2) + 1;
    for (const [name, view] of this.nodes) {
      const node = state.nodes[name];
      if (node) view.draw(node, model.nodes.get(name), cursorAt, quorum);
    }
    if (this.chosen !== "") this.menu.draw(this.chosen, state);
    this.links.draw(store, state, this.#layOut(shown, sidesOf(shown, state.faults), size));
    const hidden = names.length - shown.length;
    setText(this.more, hidden > 0 ? `${hidden} more nodes are not shown.` : "");
  }

  /** @param {string[]} names */
  #createNodes(names) {
    if (names.join("\n") === [...this.nodes.keys()].join("\n")) return;
    this.nodes = new Map(
      names.map((name) => {
        const node = new RingNode(name);
        node.element.addEventListener("click", () =>
          this.#choose(this.chosen === name ? "" : name),
        );
        return [name, node];
      }),
    );
    this.ring.replaceChildren(
      this.links.element,
      ...[...this.nodes.values()].map(({ element }) => element),
    );
    this.#choose(names.includes(this.chosen) ? this.chosen : "");
  }

  /**
   * @param {string[]} names
   * @param {string[][]} sides
   * @param {import("../core/paint.js").Size} size
   */
  #layOut(names, sides, size) {
    const key = JSON.stringify([sides, size, stageZoom()]);
    if (key === this.key && this.layout) return this.layout;
    this.key = key;
    const layout = new RingLayout(names, sides, size, stageZoom());
    this.layout = layout;
    for (const [name, place] of layout.places) this.nodes.get(name)?.moveTo(place, layout.radius);
    this.ring.classList.toggle("wide", layout.isWide);
    this.ring.classList.toggle("crowded", layout.radius < 25 * layout.zoom);
    if (this.chosen !== "") {
      const { element } = this.menu;
      const { x, y } = layout.placeBeside(this.chosen, {
        width: element.offsetWidth,
        height: element.offsetHeight,
      });
      Object.assign(element.style, { left: `${x}px`, top: `${y}px` });
    }
    return layout;
  }
}
