// Runs in the page, at its second level: what of its text is cut off, outside the window, or under
// other text. Unlike on the first screen much is scrolled there, and tables cut off what is least.

export function badlyLaid() {
  const SLACK_PX = 2;
  const faults = new Set();
  const wide = document.documentElement.scrollWidth - innerWidth;
  if (wide > 0) faults.add(`${wide} px wider than the window`);

  for (const box of document.querySelectorAll(".table-box")) {
    const lacks = box.scrollWidth - box.clientWidth;
    if (lacks > 0) faults.add(`the table of the nodes lacks ${lacks} px`);
  }

  // What the elements around it leave visible; scrolled text is not cut off, it is elsewhere.
  const seenOf = (element, rect) => {
    const seen = { left: rect.left, right: rect.right, top: rect.top, bottom: rect.bottom };
    let scrolled = false;
    for (let at = element; at && at !== document.body; at = at.parentElement) {
      const style = getComputedStyle(at);
      if (style.overflowX === "visible" && style.overflowY === "visible") continue;
      const box = at.getBoundingClientRect();
      // The table moves its rows by itself.
      const scrolls = at.matches(".layer") ||
        [style.overflowX, style.overflowY].some((one) => /auto|scroll/.test(one));
      scrolled ||= scrolls;
      if (!scrolled && (rect.left < box.left - SLACK_PX || rect.right > box.right + SLACK_PX ||
        rect.top < box.top - SLACK_PX || rect.bottom > box.bottom + SLACK_PX)) {
        faults.add(`cut off: ${element.textContent.slice(0, 60)}`);
      }
      seen.left = Math.max(seen.left, box.left);
      seen.right = Math.min(seen.right, box.right);
      seen.top = Math.max(seen.top, box.top);
      seen.bottom = Math.min(seen.bottom, box.bottom);
    }
    return seen;
  };

  const texts = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement;
    const text = walker.currentNode.textContent.trim();
    // Fields beside a sentence take what room is left; the open event has them all.
    if (text === "" || element.closest(".unseen, .details, .place, option, script, [hidden]") ||
      !element.checkVisibility({ opacityProperty: true, visibilityProperty: true })) continue;
    if (element.scrollWidth > element.clientWidth + 1 && element.clientWidth > 0 &&
      getComputedStyle(element).textOverflow === "ellipsis") faults.add(`cut off: ${text}`);
    if (element.matches(".text") && text.endsWith("…")) faults.add(`cut off: ${text}`);
    range.selectNodeContents(walker.currentNode);
    for (const rect of range.getClientRects()) {
      const seen = seenOf(element, rect);
      if (seen.right - seen.left < SLACK_PX || seen.bottom - seen.top < SLACK_PX) continue;
      texts.push({ ...seen, text, element });
    }
  }
  texts.sort((a, b) => a.top - b.top);
  texts.forEach((one, at) => {
    for (let next = at + 1; next < texts.length; next += 1) {
      const other = texts[next];
      if (other.top > one.bottom - SLACK_PX) break;
      const across = Math.min(one.right, other.right) - Math.max(one.left, other.left);
      const down = Math.min(one.bottom, other.bottom) - other.top;
      // Lines of one text stand close.
      if (across > SLACK_PX && down > SLACK_PX * 2 && one.element !== other.element) {
        faults.add(`“${one.text.slice(0, 40)}” and “${other.text.slice(0, 40)}” overlap`);
      }
    }
  });
  return [...faults];
}
