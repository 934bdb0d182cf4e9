// The nodes in a ring, with their links, the messages on them, and the menu of the chosen node.

import { Fragment, h, useLayoutEffect, useMemo, useRef } from "../../core/html.js";
import { messagesInFlight } from "../../core/in_flight.js";
import { sidesOf } from "../../core/links.js";
import { page } from "../../core/page.js";
import { stageZoom, useSize } from "../../core/paint.js";
import { isHalted, nodeNames } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { isReply } from "../../core/schema.js";
import { store } from "../../core/shell.js";
import { classes } from "../stage/parts.js";
import { along, distance, keepRight, RingLayout } from "../stage/ring_layout.js";
import { drawLines, linkLines } from "../stage/ring_links.js";
import { describeVotes, RingNode } from "../stage/ring_node.js";
import { NodeMenu } from "./node_menu.js";

export const NODES_SHOWN = 16;
const FLIGHTS_SHOWN = 40;
/** A loss is shown for this long, which is longer than a heartbeat interval in slow motion. */
const LOSS_SHOWN_US = 1_500_000;

/** @typedef {import("../../core/types.js").ClusterState} ClusterState */

/** The node whose menu is open, or "". */
let chosen = "";

/** @param {string} name */
function choose(name) {
  chosen = name;
  page.changed();
}

/** Returns true if a menu was open. The focus returns from the menu to its node. */
export function closeMenu() {
  if (chosen === "") return false;
  const node = document.querySelector(".node-menu:focus-within")?.previousElementSibling;
  if (node instanceof HTMLElement) node.focus();
  choose("");
  return true;
}

/** @param {{state: ClusterState}} props */
export function Cluster({ state }) {
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  const [size, zoom] = [useSize(ref), stageZoom()];
  useLayoutEffect(() => () => choose(""), []);
  const all = nodeNames(state);
  const names = all.slice(0, NODES_SHOWN);
  const sides = sidesOf(names, state.faults);
  const layout = useMemo(
    () => new RingLayout(names, sides, size, zoom),
    [JSON.stringify(sides), size, zoom],
  );
  const quorum = Math.floor((store.model.voters.length || all.length) / 2) + 1;
  const ring = h(
    "div",
    {
      ref,
      class: classes({ wide: layout.isWide, crowded: layout.isCrowded }, "ring"),
      role: "group",
      "aria-label": "nodes",
    },
    size.width > 0 && [
      drawLinks(state, layout),
      names.map((name) => drawNode(name, state, layout, quorum)),
    ],
  );
  const note = `Only ${NODES_SHOWN} of the ${all.length} nodes are shown.`;
  return h("vizor-cluster", {}, ring, all.length > NODES_SHOWN && h("p", { class: "note" }, note));
}

/**
 * @param {string} name
 * @param {ClusterState} state
 * @param {RingLayout} layout
 * @param {number} quorum
 */
function drawNode(name, state, layout, quorum) {
  const node = state.nodes[name];
  if (!node) return null;
  const { role, votes = [], timerAt = 0, timerUs = 0 } = store.model.nodes.get(name) ?? {};
  const campaign = role === node.role ? describeVotes(role, votes.length, quorum) : "";
  const isChosen = chosen === name;
  // The menu follows its node in the order of the Tab key.
  return h(
    Fragment,
    { key: name },
    h(RingNode, {
      name,
      node,
      layout,
      remark: isHalted(node) ? "" : campaign || sanitize(node.state, 24),
      timerLeft: timerUs ? 1 - (store.cursorAt - timerAt) / timerUs : 0,
      isChosen,
      onClick: () => choose(chosen === name ? "" : name),
    }),
    isChosen && h(NodeMenu, { name, node, layout, onClose: closeMenu }),
  );
}

/**
 * @param {ClusterState} state
 * @param {RingLayout} layout
 */
function drawLinks(state, layout) {
  const flights = messagesInFlight(store, state.faults);
  const stride = Math.ceil(flights.length / FLIGHTS_SHOWN);
  const marks = flights.filter((_, i) => i % stride === 0).map((one) => drawFlight(one, layout));
  return h(
    "svg",
    { class: "links", "aria-hidden": true },
    h("g", { class: "flights" }, marks),
    h("g", {}, drawLines([...linkLines(state, layout), ...lossLines(layout)], layout)),
  );
}

/**
 * Returns a line from the sender of each message that was just lost to where it was lost.
 * @param {RingLayout} layout
 */
function lossLines(layout) {
  return [...store.model.losses.values()].flatMap((loss) => {
    const [from, to] = [layout.places.get(loss.from), layout.places.get(loss.to)];
    if (!from || !to || store.cursorAt - loss.at > LOSS_SHOWN_US) return [];
    const fraction = layout.crossing(from, to) - (12 * layout.zoom) / distance(from, to);
    return [{ style: "lost", from, to: along(from, to, fraction) }];
  });
}

/**
 * Requests are filled and replies are hollow.
 * @param {import("../../core/in_flight.js").InFlightMessage} flight
 * @param {RingLayout} layout
 */
function drawFlight({ from, to, kind, hb, progress, n }, { places, radius, zoom }) {
  const [a, b] = [places.get(from), places.get(to)];
  if (!a || !b) return null;
  const { x, y } = keepRight(a, b, radius + progress * (distance(a, b) - 2 * radius), 5 * zoom);
  return h(
    "circle",
    {
      key: n,
      class: classes({ vote: kind.includes("Vote"), answer: isReply(kind) }, "flight"),
      "data-n": n,
      cx: x.toFixed(1),
      cy: y.toFixed(1),
      r: (hb ? 4 : 6) * zoom,
      // A message moves on, or arrives, before the pointer is released.
      onPointerDown: () => store.select(n),
    },
    h("title", {}, sanitize(`${kind} ${from} → ${to}`, 80)),
  );
}
