// The overview: the ring and its client beside the logs and the messages, all at the shown moment.

import { h } from "../../core/html.js";
import { stateOf } from "../../core/replay.js";
import { store } from "../../core/shell.js";
import { Client } from "./client.js";
import { closeMenu, Cluster } from "./cluster.js";
import { FaultBar } from "./fault_bar.js";
import { Logs } from "./logs.js";
import { SpaceTime } from "./spacetime.js";

export function Overview() {
  const state = store.shownState ?? stateOf(store.model, null);
  const nodes = [h(FaultBar, { state }), h(Cluster, { state }), h(Client, {})];
  return [
    h("div", { class: "stage-nodes" }, nodes),
    h("div", { class: "stage-logs" }, h(Logs, { state }), h(SpaceTime, { state })),
  ];
}

export const keyActions = { escape: closeMenu };

export function help() {
  return h(
    "p",
    {},
    "A node’s color and number show its term. The crown marks a leader, a dashed outline a " +
      "candidate, and the arc the time until its election timeout. The message diagram shows the " +
      "latest write, election or catch-up in causal order, and is not to scale.",
  );
}
