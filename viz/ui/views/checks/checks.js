export function Checks() {
  return null;
}

export function Violations() {
  return null;
}

export function ChecksMark() {
  return null;
}

/** @type {Record<string, () => void>} */
export const keyActions = {};

export function help() {
  return null;
}
