// What axe finds wrong for people who do not see, hear or point as most do.

import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";

const AXE = createRequire(new URL("../../../viz/ui/test/package.json", import.meta.url))
  .resolve("axe-core/axe.min.js");
const TAGS = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];

export async function axeFindings(page) {
  const known = await page.evaluate(() => "axe" in globalThis);
  if (!known) {
    // Through the protocol: the page's policy lets no script in.
    const session = await page.context().newCDPSession(page);
    await session.send("Runtime.evaluate", { expression: await readFile(AXE, "utf8") });
  }
  return page.evaluate(async (tags) => {
    const result = await globalThis.axe.run(document, { runOnly: tags });
    return result.violations.flatMap((one) => one.nodes.map((node) =>
      `${one.id}: ${node.target.join(" ")} ${node.failureSummary}`.slice(0, 400)));
  }, TAGS);
}
