// Compares a student's deliveries with those of the lesson's next step. Uses no DOM.

/** @typedef {import("./types.js").Step} Step */

/**
 * Returns the digests of the messages that the student must still deliver in order to take `step`
 * by hand. Returns null if that is impossible: `step` or the student has done more than deliver
 * messages, or the student has delivered another message or reached another state.
 * @param {Step|undefined} step
 * @param {Step[]} own One step for each of the student's commands.
 */
export function missingDeliveries(step, own) {
  const missing = [...(step?.deliveries ?? [])];
  if (missing.length === 0) return null;
  for (const { deliveries } of own) {
    if (!deliveries) return null;
    for (const digest of deliveries) {
      const position = missing.indexOf(digest);
      if (position < 0) return null;
      missing.splice(position, 1);
    }
  }
  return missing.length > 0 || own.at(-1)?.outcome === step?.outcome ? missing : null;
}
