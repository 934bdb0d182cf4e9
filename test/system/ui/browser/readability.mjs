// Readability check for the home view: no text may be clipped or overlap other
// text.

/**
 * Runs in the browser. Waits for the next frame and returns a description of each text that is
 * clipped, outside the window or overlapping another.
 */
export async function unreadableTexts() {
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const lines = [];
  const problems = [];
  for (let text = texts.nextNode(); text; text = texts.nextNode()) {
    const box = text.parentElement;
    if (
      !text.data.trim() ||
      !box.checkVisibility({ visibilityProperty: true, opacityProperty: true }) ||
      box.closest(".unseen, noscript, script")
    )
      continue;
    const range = document.createRange();
    range.selectNodeContents(text);
    const excerpt = text.data.trim().slice(0, 40);
    for (const { left, right, top, bottom } of range.getClientRects()) {
      if (right - left < 1) continue;
      if (left < -1 || right > innerWidth + 1) problems.push(`“${excerpt}” leaves the window`);
      lines.push({ left, right, top, bottom, excerpt, text });
    }
    const { left, right } = range.getBoundingClientRect();
    for (let ancestor = box; ancestor; ancestor = ancestor.parentElement) {
      if (getComputedStyle(ancestor).overflowX !== "hidden") continue;
      const bounds = ancestor.getBoundingClientRect();
      if (left < bounds.left - 1 || right > bounds.right + 1) {
        problems.push(`“${excerpt}” is clipped`);
      }
    }
  }
  lines.forEach((one, at) =>
    lines.slice(at + 1).forEach((other) => {
      // Labels rotated by 45 degrees are side by side; only their bounding boxes overlap.
      const rotated = [one, other].every(({ text }) =>
        text.parentElement.matches("text[transform]"),
      );
      if (one.text === other.text || rotated) return;
      const overlapX = Math.min(one.right, other.right) - Math.max(one.left, other.left);
      const overlapY = Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top);
      // A line box is taller than its glyphs, so allow a small vertical overlap.
      const tolerance = 0.3 * Math.min(one.bottom - one.top, other.bottom - other.top);
      if (overlapX > 1 && overlapY > tolerance) {
        problems.push(`“${one.excerpt}” and “${other.excerpt}” overlap`);
      }
    }),
  );
  if (document.documentElement.scrollWidth > innerWidth) problems.push("wider than the window");
  return problems;
}

/**
 * Runs in the browser. Sets the font of all text; an empty name restores the default. Uses a
 * constructed style sheet, because the CSP blocks inline styles.
 */
export function setFont(name) {
  const style = new CSSStyleSheet();
  style.replaceSync(`* { font-family: "${name}", sans-serif !important; }`);
  document.adoptedStyleSheets = name ? [style] : [];
}
