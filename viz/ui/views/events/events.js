export function Events() {
  return null;
}

/** @type {Record<string, () => void>} */
export const keyActions = {};

export function help() {
  return null;
}
