// The menu of a node in the ring: its state, the requests of a client, and the faults to inject.

import { bdi, h, muted, useMemo, useRef } from "../../core/html.js";
import { isLinkFault } from "../../core/links.js";
import { useSize } from "../../core/paint.js";
import { isHalted } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { mayCommand, mayWrite, store, timeline } from "../../core/shell.js";
import { clamp, formatCount } from "../../core/time.js";
import { useDocumentEvent } from "../stage/parts.js";
import { commandButton, requestForm } from "./controls.js";

/** The space between the window's left edge and the ring, and a gap on the right. */
const MARGINS_PX = 28;

/** @typedef {import("../../core/html.js").Children} Children */
/**
 * @typedef {object} Props
 * @property {string} name
 * @property {import("../../core/types.js").NodeState} node
 * @property {import("../stage/ring_layout.js").RingLayout} layout
 * @property {() => void} onClose
 */

/** @param {Props} props */
export function NodeMenu({ name, node: { vote, commit }, layout, onClose }) {
  const ref = useRef(/** @type {HTMLDivElement|null} */ (null));
  const size = useSize(ref);
  // A button's new label changes the size, which must not move the menu from under the pointer.
  const openedSize = useMemo(() => size, [size.width > 0, layout.size.width, layout.zoom]);
  const { x, y } = useMemo(() => layout.placeBeside(name, openedSize), [layout, openedSize]);
  // The menu may grow over the logs, but not out of a window in which those are below the ring.
  const left = clamp(x, 0, Math.max(innerWidth - MARGINS_PX - size.width, 0));
  useDocumentEvent("pointerdown", ({ target }) => {
    if (target instanceof Element && !target.closest(".ring-node, .node-menu")) onClose();
  });
  const choice = vote ? `voted for ${vote === name ? "itself" : sanitize(vote, 14)} · ` : "";
  const facts = muted(`${choice}commit index ${formatCount(commit)}`);
  const style = { left: `${left}px`, top: `${y}px` };
  return h(
    "div",
    { ref, class: "node-menu", role: "group", "aria-label": sanitize(name, 24), style },
    h("p", {}, h("b", {}, bdi(name, 24)), " ", facts),
    mayWrite() && requestForm(name, true),
    mayCommand() && h("div", { class: "buttons" }, faultButtons(name)),
  );
}

/**
 * Each button injects a fault or, while that is active, ends it and no other. The buttons act on
 * the present, even while the page shows the past.
 * @param {string} node
 */
function faultButtons(node) {
  const { nodes = {}, faults = [] } = store.latest ?? {};
  const { role = "unknown", state = "" } = nodes[node] ?? {};
  const own = faults.filter((fault) => isLinkFault(fault) && fault.nodes?.includes(node));
  // A split consists of faults with a peer, and only Heal ends it.
  const isolation = own.find(({ cut, peer }) => cut && !peer);
  const delay = own.find(({ kind }) => kind === "delay");
  const [isDown, halted] = [state === "down", isHalted({ role, state })];
  /** @type {(label: string, action: string, disabled: boolean, time?: string) => Children} */
  const inject = (label, action, disabled, time) =>
    commandButton({ action, node, time }, { disabled }, label);
  /** @type {(label: string, action: string, disabled: boolean, id?: string) => Children} */
  const end = (label, action, disabled, id) =>
    commandButton({ action, node, id: id?.split(".")[0] }, { class: "undo", disabled }, label);
  return [
    isDown && timeline.vizor.isDemo
      ? end("Restart", "restart", false)
      : inject("Kill", "kill", isDown),
    state === "paused" ? end("Resume", "resume", false) : inject("Pause", "pause", isDown),
    isolation
      ? end("Reconnect", "clear", halted, isolation.id)
      : inject("Isolate", "isolate", halted),
    delay
      ? end("End delay", "clear", halted, delay.id)
      : inject("Delay 10 s", "delay", halted, "10s"),
  ];
}
