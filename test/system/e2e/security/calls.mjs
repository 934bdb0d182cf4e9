// Calls gRPC methods over TLS, one at a time, for permission_matrix_test.py.
//
// stdin:  {port, folder, token, calls: [[method, base64 request message], ...]}, where `folder` is
//         the directory that contains ca.crt and, optionally, tls.crt and tls.key.
// stdout: a JSON array with one result per call; see call().
import fs from "node:fs";
import http2 from "node:http2";

const { port, folder, token, calls } = JSON.parse(fs.readFileSync(0));
const file = (name) =>
  fs.existsSync(`${folder}/${name}`) ? fs.readFileSync(`${folder}/${name}`) : undefined;
const tls = { ca: file("ca.crt"), cert: file("tls.crt"), key: file("tls.key") };

/**
 * Resolves to [gRPC status code, message], or to null if the stream fails without a status. The
 * first response message counts as [0, ""], so that streaming calls finish too, unless it
 * cancels a watch.
 */
function call(session, method, message) {
  return new Promise((resolve) => {
    const onHeaders = (headers) =>
      "grpc-status" in headers &&
      resolve([Number(headers["grpc-status"]), decodeURIComponent(headers["grpc-message"] ?? "")]);
    const length = Buffer.alloc(5);
    length.writeUInt32BE(message.length, 1);
    session
      .request({
        ":method": "POST",
        ":path": method,
        "content-type": "application/grpc",
        ...(token && { token }),
      })
      .on("response", onHeaders)
      .on("trailers", onHeaders)
      .on("data", (data) => data.includes("rpc error: ") || resolve([0, ""]))
      .on("error", () => resolve(null))
      .on("close", () => resolve(null))
      .end(Buffer.concat([length, message]));
  });
}

const results = [];
let session;
for (const [method, message] of calls) {
  if (!results.at(-1)) {
    session = http2.connect(`https://127.0.0.1:${port}`, tls).on("error", () => {});
  }
  results.push(await call(session, method, Buffer.from(message, "base64")));
  if (!results.at(-1)) session.destroy();
}
session.destroy();
console.log(JSON.stringify(results));
