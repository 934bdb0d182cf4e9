// Lets a view put its own data into an exported page, which then shows what the live page showed.

/** @type {Map<string, () => unknown>} */
const sources = new Map();

/**
 * Registers data for exports. In an exported page, returns what was kept under that name.
 * @template T
 * @param {string} name
 * @param {() => T} read Its result, which may be a promise, must survive JSON.
 * @returns {Awaited<T>|undefined}
 */
export function keepInExport(name, read) {
  sources.set(name, read);
  const kept = globalThis.document?.getElementById("record")?.dataset["kept"];
  return kept ? JSON.parse(decodeURIComponent(kept))[name] : undefined;
}

/** Returns the data of all views, for the attribute `data-kept` of an export. */
export async function keptData() {
  const entries = [...sources].map(async ([name, read]) => [name, await read()]);
  return Object.fromEntries(await Promise.all(entries));
}
