// Accessibility checks with axe-core: WCAG 2.0 to 2.2, levels A and AA, and best practices.

import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";

const AXE = createRequire(new URL("../package.json", import.meta.url)).resolve(
  "axe-core/axe.min.js",
);
const TAGS = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];

/** Runs axe on `page` and returns one description per element that violates a rule. */
export async function axeViolations(page) {
  const injected = await page.evaluate(() => "axe" in globalThis);
  if (!injected) {
    // Inject axe through the DevTools protocol, because the CSP blocks added script elements.
    const session = await page.context().newCDPSession(page);
    await session.send("Runtime.evaluate", { expression: await readFile(AXE, "utf8") });
  }
  return page.evaluate(async (tags) => {
    // axe would count a control that is partly scrolled under the time bar as too small.
    const bar = document.querySelector(".timeline");
    bar?.style.setProperty("position", "static");
    // axe preloads an imported style sheet into an inline style, which the CSP blocks.
    const result = await globalThis.axe.run(document, { runOnly: tags, preload: false });
    bar?.style.removeProperty("position");
    return result.violations.flatMap((violation) =>
      violation.nodes.map((node) =>
        `${violation.id}: ${node.target.join(" ")} ${node.failureSummary}`.slice(0, 400),
      ),
    );
  }, TAGS);
}
