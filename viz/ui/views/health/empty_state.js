// What Health shows while no node has reported: two ways to start, and an example incident.

import { EXAMPLE } from "../../core/example.js";
import { h, useMemo, useState } from "../../core/html.js";
import { Timeline } from "../../core/timeline.js";
import { CopyButton } from "../copy.js";
import { legend } from "./diagram.js";
import { Incidents } from "./incidents.js";

const COMMAND = "graftd vizor serve -nodes 127.0.0.1:11000";

/** The example has a moment of its own, because its times are not the cluster's. */
function Example() {
  const [at, setAt] = useState(0);
  const timeline = useMemo(() => {
    const example = new Timeline();
    example.replace(EXAMPLE, "an example");
    return example;
  }, []);
  const [heading, [open]] = ["Example: a leader failover", timeline.incidents];
  return h(Incidents, { heading, timeline, at, open, onStep: (_, time) => setAt(time) });
}

export function EmptyState() {
  const watch = h(
    "section",
    {},
    h("h2", {}, "Watch your cluster"),
    h("p", {}, "Start vizor with the address of any member. It also accepts etcdctl’s flags."),
    h(
      "div",
      { class: "copyable" },
      h("code", {}, COMMAND),
      h(CopyButton, { text: COMMAND, label: "Copy" }),
    ),
  );
  const learn = h(
    "section",
    {},
    h("h2", {}, "See how Raft works"),
    h("p", {}, "A course on the Raft paper, in which you deliver or drop each message yourself."),
    h("a", { class: "open-lessons", href: "lessons.html" }, "Open the lessons"),
  );
  const aside = [h("h2", { class: "part" }, "Legend"), legend()];
  return h(
    "vizor-first",
    { class: "first wrap" },
    h("div", { class: "ways" }, watch, learn),
    h(
      "div",
      { class: "columns" },
      h(Example, {}),
      h("aside", { "aria-label": "diagram legend" }, aside),
    ),
  );
}
