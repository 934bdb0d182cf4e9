// Calls methods of gRPC with TLS, one after the other, and prints how each began: [code, message].
// Standard input: {port, folder, token, calls: [[method, its message in base64], ...]}
import fs from "node:fs";
import http2 from "node:http2";

const { port, folder, token, calls } = JSON.parse(fs.readFileSync(0));
const file = (name) => (fs.existsSync(`${folder}/${name}`) ? fs.readFileSync(`${folder}/${name}`) : undefined);
const tls = { ca: file("ca.crt"), cert: file("tls.crt"), key: file("tls.key") };

function call(session, method, message) {
  return new Promise((done) => {
    const ended = (fields) => "grpc-status" in fields &&
      done([Number(fields["grpc-status"]), decodeURIComponent(fields["grpc-message"] ?? "")]);
    const length = Buffer.alloc(5);
    length.writeUInt32BE(message.length, 1);
    session.request({ ":method": "POST", ":path": method, "content-type": "application/grpc", ...(token && { token }) })
      .on("response", ended).on("trailers", ended).on("data", () => done([0, ""]))
      .on("error", () => done(null)).on("close", () => done(null))
      .end(Buffer.concat([length, message]));
  });
}

const told = [];
let session;
for (const [method, message] of calls) {
  if (!told.at(-1)) session = http2.connect(`https://127.0.0.1:${port}`, tls).on("error", () => {});
  told.push(await call(session, method, Buffer.from(message, "base64")));
  if (!told.at(-1)) session.destroy();
}
session.destroy();
console.log(JSON.stringify(told));
