// The bar above the ring: the faults that concern the whole network, and those that are active.

import { actions } from "../../core/actions.js";
import { h, icon, useLayoutEffect } from "../../core/html.js";
import { nodeNames } from "../../core/roles.js";
import { sanitize } from "../../core/sanitize.js";
import { mayCommand, shownAt, store } from "../../core/shell.js";
import { FaultChips } from "../fault_chips.js";
import { commandButton } from "./controls.js";

const OUTPUT_MAX = 400;
const FAULTS_SHOWN = 2;

/** @param {{state: import("../../core/types.js").ClusterState}} props */
export function FaultBar({ state }) {
  // If the button with the focus disappears, the other one takes the focus.
  const hadFocus = document.activeElement?.matches("vizor-faults button");
  useLayoutEffect(() => {
    if (!hadFocus || document.activeElement !== document.body) return;
    document.querySelector(/** @type {"button"} */ ("vizor-faults button"))?.focus();
  });
  const { level = "ok", result = "" } = (shownAt() === 0 && actions.command) || {};
  return h(
    "vizor-faults",
    {},
    mayCommand() && networkButtons(),
    h(FaultChips, { id: "faults", faults: state.faults, max: FAULTS_SHOWN }),
    h(
      "p",
      { id: "outcome", role: "status", class: `level-${level}` },
      sanitize(result, OUTPUT_MAX),
    ),
  );
}

function networkButtons() {
  const { faults = [], leader } = store.latest ?? {};
  const names = nodeNames(store.latest);
  // The smaller side of a split consists of the leader and its next neighbors in the ring.
  const first = Math.max(names.indexOf(leader ?? ""), 0);
  const count = Math.max(Math.floor((names.length - 1) / 2), 1);
  const split = commandButton(
    { action: "split", nodes: [...names, ...names].slice(first, first + count) },
    { title: "cut the leader off from the majority" },
    icon("bolt"),
    "Split the network",
  );
  const title = "end all partitions, delays and pauses";
  const heal = commandButton({ action: "heal" }, { class: "undo", title }, "Heal");
  return [
    names.length > 1 && !faults.some(({ cut }) => cut) && split,
    faults.some(({ kind }) => kind !== "kill") && heal,
  ];
}
