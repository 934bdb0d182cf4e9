// Decodes the text files that users open, by the rules of net/encoding/text.hpp.

/**
 * Returns the text of a file without its byte order mark. Rejects with a message for the user if
 * the text is not UTF-8. ASCII text in UTF-16 is valid UTF-8, but has NULs.
 * @param {File} file
 * @param {number} bytesMax The rest of a longer file is not read.
 * @returns {Promise<string>}
 */
export async function readText(file, bytesMax) {
  const bytes = await file.slice(0, bytesMax).arrayBuffer();
  const refusal = new Error("The file is not UTF-8 text; save it as UTF-8.");
  let text;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(bytes, {
      stream: file.size > bytesMax,
    });
  } catch {
    throw refusal;
  }
  if (text.includes("\0")) throw refusal;
  return text;
}
