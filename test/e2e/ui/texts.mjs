// Whether every text of a page can be read: none is cut, none lies over another.

/** Runs in the page. A sentence for each text that cannot be read, as of the next frame. */
export async function unreadableTexts() {
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const lines = [];
  const faults = [];
  for (let text = texts.nextNode(); text; text = texts.nextNode()) {
    const box = text.parentElement;
    if (!text.data.trim() || !box.checkVisibility({ visibilityProperty: true, opacityProperty: true }) ||
        box.closest(".unseen, noscript, script")) continue;
    const range = document.createRange();
    range.selectNodeContents(text);
    const words = text.data.trim().slice(0, 40);
    for (const { left, right, top, bottom } of range.getClientRects()) {
      if (right - left < 1) continue;
      if (left < -1 || right > innerWidth + 1) faults.push(`“${words}” leaves the window`);
      lines.push({ left, right, top, bottom, words, text });
    }
    const { left, right } = range.getBoundingClientRect();
    for (let around = box; around; around = around.parentElement) {
      if (getComputedStyle(around).overflowX !== "hidden") continue;
      const room = around.getBoundingClientRect();
      if (left < room.left - 1 || right > room.right + 1) faults.push(`“${words}” is cut off`);
    }
  }
  lines.forEach((one, at) => lines.slice(at + 1).forEach((other) => {
    // Turned by an eighth they stand side by side, and only their boxes overlap.
    const turned = [one, other].every(({ text }) => text.parentElement.matches("text[transform]"));
    if (one.text === other.text || turned) return;
    const wide = Math.min(one.right, other.right) - Math.max(one.left, other.left);
    const high = Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top);
    // A font's box is higher than its letters: lines may touch.
    const least = 0.3 * Math.min(one.bottom - one.top, other.bottom - other.top);
    if (wide > 1 && high > least) faults.push(`“${one.words}” and “${other.words}” overlap`);
  }));
  if (document.documentElement.scrollWidth > innerWidth) faults.push("wider than the window");
  return faults;
}

/** Runs in the page. The policy lets no style in, but for what a script makes. */
export function setFont(name) {
  const style = new CSSStyleSheet();
  style.replaceSync(`* { font-family: "${name}", sans-serif !important; }`);
  document.adoptedStyleSheets = name ? [style] : [];
}
