// Layout check for the advanced views. Unlike the check for the home view in readability.mjs, it
// allows for scrolled containers and for table cells that are clipped on purpose.

/**
 * Runs in the browser. Returns a description of each text that is clipped or overlaps another, and
 * of any horizontal overflow.
 */
export function layoutProblems() {
  const SLACK_PX = 2;
  const problems = new Set();
  const excessWidth = document.documentElement.scrollWidth - innerWidth;
  if (excessWidth > 0) problems.add(`${excessWidth} px wider than the window`);

  // The advanced views scroll inside the main area, which must not scroll sideways either.
  const main = document.querySelector("main");
  const overflow = main.scrollWidth - main.clientWidth;
  if (overflow > 0) problems.add(`the main area overflows by ${overflow} px`);

  // Returns the part of `rect` that the ancestors of `element` leave visible, and reports clipping.
  // Text that is only scrolled out of view does not count as clipped.
  const visibleRect = (element, rect) => {
    const visible = { left: rect.left, right: rect.right, top: rect.top, bottom: rect.bottom };
    let scrolled = false;
    for (let at = element; at && at !== document.body; at = at.parentElement) {
      const style = getComputedStyle(at);
      if (style.overflowX === "visible" && style.overflowY === "visible") continue;
      const box = at.getBoundingClientRect();
      // The event table scrolls virtually, by moving its rows.
      const scrolls =
        at.matches(".layer") ||
        [style.overflowX, style.overflowY].some((one) => /auto|scroll/.test(one));
      scrolled ||= scrolls;
      if (
        !scrolled &&
        (rect.left < box.left - SLACK_PX ||
          rect.right > box.right + SLACK_PX ||
          rect.top < box.top - SLACK_PX ||
          rect.bottom > box.bottom + SLACK_PX)
      ) {
        problems.add(`clipped: ${element.textContent.slice(0, 60)}`);
      }
      visible.left = Math.max(visible.left, box.left);
      visible.right = Math.min(visible.right, box.right);
      visible.top = Math.max(visible.top, box.top);
      visible.bottom = Math.min(visible.bottom, box.bottom);
    }
    return visible;
  };

  // In a narrow window, the page of the lessons scrolls beneath opaque bars.
  const bars = [...document.querySelectorAll(".moves, .dock, #missing-rule")].filter((each) =>
    ["fixed", "sticky"].includes(getComputedStyle(each).position),
  );

  const texts = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = document.createRange();
  while (walker.nextNode()) {
    const element = walker.currentNode.parentElement;
    const text = walker.currentNode.textContent.trim();
    if (
      text === "" ||
      element.closest(".unseen, option, script, [hidden]") ||
      !element.checkVisibility({ opacityProperty: true, visibilityProperty: true })
    )
      continue;
    // The scrubber's event and the command that has run are excerpts of one line.
    if (element.matches("#scrub-text, #outcome:not(.level-bad)")) continue;
    if (
      element.scrollWidth > element.clientWidth + 1 &&
      element.clientWidth > 0 &&
      getComputedStyle(element).textOverflow === "ellipsis"
    )
      problems.add(`clipped: ${text}`);
    if (element.matches(".text") && text.endsWith("…")) problems.add(`clipped: ${text}`);
    range.selectNodeContents(walker.currentNode);
    for (const rect of range.getClientRects()) {
      if (rect.left < -SLACK_PX) problems.add(`left of the window: ${text}`);
      const visible = visibleRect(element, rect);
      for (const bar of bars.filter((each) => !each.contains(element))) {
        const { top, bottom } = bar.getBoundingClientRect();
        if (visible.top >= bottom || visible.bottom <= top) continue;
        if (visible.top < top) visible.bottom = top;
        else visible.top = bottom;
      }
      if (visible.right - visible.left < SLACK_PX || visible.bottom - visible.top < SLACK_PX) {
        continue;
      }
      texts.push({ ...visible, text, element });
    }
  }
  texts.sort((a, b) => a.top - b.top);
  texts.forEach((one, at) => {
    for (let next = at + 1; next < texts.length; next += 1) {
      const other = texts[next];
      if (other.top > one.bottom - SLACK_PX) break;
      const overlapX = Math.min(one.right, other.right) - Math.max(one.left, other.left);
      const overlapY = Math.min(one.bottom, other.bottom) - other.top;
      // The boxes of adjacent lines of one element may overlap.
      if (overlapX > SLACK_PX && overlapY > SLACK_PX * 2 && one.element !== other.element) {
        problems.add(`“${one.text.slice(0, 40)}” and “${other.text.slice(0, 40)}” overlap`);
      }
    }
  });
  return [...problems];
}
