// Starts real `graftd etcd` members, optionally with certificates as kubeadm makes them, and a vizor
// that attaches to them. Also builds Kubernetes-like values.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { until } from "./helpers.mjs";
import { freePort, PROGRAM, temporaryDirectory, UI_DIR } from "./vizor.mjs";

export const ADMIN = "kube-etcd-healthcheck-client";
export const API_SERVER = "kube-apiserver-etcd-client";

function createCertificates(cwd, clients) {
  const create = (name, ...rest) =>
    execFileSync(
      "openssl",
      [
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-days",
        "365",
        "-subj",
        `/CN=${name}`,
        "-keyout",
        `${name}.key`,
        "-out",
        `${name}.crt`,
        ...rest,
      ],
      { cwd, stdio: "pipe" },
    );
  const issue = (name, ...extensions) =>
    create(
      name,
      "-CA",
      "ca.crt",
      "-CAkey",
      "ca.key",
      ...["basicConstraints=CA:FALSE", ...extensions].flatMap((text) => ["-addext", text]),
    );
  create("ca");
  for (const name of ["server", "peer"]) {
    issue(
      name,
      "extendedKeyUsage=serverAuth,clientAuth",
      "subjectAltName=DNS:localhost,IP:127.0.0.1",
    );
  }
  for (const name of clients) issue(name, "extendedKeyUsage=clientAuth");
}

export class EtcdCluster {
  /** Starts `size` members, which end with the test `t`. `clients` names the client certificates; none disables TLS. */
  static async start(t, size, clients = []) {
    const { path: cwd, remove } = await temporaryDirectory();
    const cluster = Object.assign(new EtcdCluster(), {
      cwd,
      children: [],
      members: [],
      isTls: clients.length > 0,
    });
    t.after(async () => {
      for (const child of cluster.children) child.kill("SIGKILL");
      await remove();
    });
    const url = async () => `${cluster.isTls ? "https" : "http"}://127.0.0.1:${await freePort()}`;
    if (cluster.isTls) createCertificates(cwd, clients);
    for (let i = 1; i <= size; i += 1)
      cluster.members.push({ name: `cp${i}`, url: await url(), peer: await url() });
    const tls = !cluster.isTls
      ? []
      : [
          "--cert-file=server.crt",
          "--key-file=server.key",
          "--client-cert-auth=true",
          "--trusted-ca-file=ca.crt",
          "--peer-cert-file=peer.crt",
          "--peer-key-file=peer.key",
          "--peer-client-cert-auth=true",
          "--peer-trusted-ca-file=ca.crt",
        ];
    for (const member of cluster.members) {
      member.process = cluster.spawn([
        "etcd",
        `--name=${member.name}`,
        `--data-dir=${member.name}`,
        `--listen-client-urls=${member.url}`,
        `--advertise-client-urls=${member.url}`,
        `--listen-peer-urls=${member.peer}`,
        `--initial-advertise-peer-urls=${member.peer}`,
        `--initial-cluster=${cluster.members.map(({ name, peer }) => `${name}=${peer}`)}`,
        ...tls,
      ]);
    }
    for (const member of cluster.members) {
      await until(
        `start ${member.name}`,
        () =>
          cluster.send("GET", "/readyz", "", { member }).then(
            ({ status }) => status === 200,
            () => false,
          ),
        60_000,
      );
    }
    return cluster;
  }

  /** Starts graftd in the cluster's directory. Its standard output collects in the field `output`. */
  spawn(args, env = {}) {
    const child = spawn(PROGRAM, args, {
      cwd: this.cwd,
      env: { ...process.env, ...env },
      stdio: ["pipe", "pipe", "ignore"],
    });
    child.output = "";
    child.stdout.on("data", (text) => (child.output += text));
    this.children.push(child);
    return child;
  }

  /** Sends a request as the client `as`, by default to the first member, and returns {status, text}. */
  send(method, path, body = "", { member = this.members[0], as = ADMIN, headers = {} } = {}) {
    const file = (name) => readFileSync(join(this.cwd, name));
    const tls = this.isTls && {
      ca: file("ca.crt"),
      cert: file(`${as}.crt`),
      key: file(`${as}.key`),
    };
    return new Promise((resolve, reject) => {
      (tls ? https : http)
        .request(member.url + path, { method, headers, ...tls }, async (response) => {
          const chunks = await response.toArray().catch(() => []);
          resolve({ status: response.statusCode, text: Buffer.concat(chunks).toString("latin1") });
        })
        .on("error", reject)
        .end(body);
    });
  }

  /** Writes a key, and throws unless that succeeds. `key` must be percent-encoded. */
  async put(key, value, options) {
    const { status, text } = await this.send("PUT", `/v1/kv/${key}`, value, options);
    if (status !== 200) throw new Error(`cannot put ${key}: ${text}`);
  }

  /** Enables authentication. Each user has a role of the same name, and the password "NAME-password". */
  async enableAuth(users) {
    const auth = async (path, body) => {
      const { status, text } = await this.send("POST", `/v3/auth/${path}`, JSON.stringify(body));
      if (status !== 200) throw new Error(`cannot call ${path}: ${text}`);
    };
    for (const name of users) {
      await auth("role/add", { name });
      await auth("user/add", { name, password: `${name}-password` });
      await auth("user/grant", { user: name, role: name });
    }
    await auth("enable", {});
  }

  async kill(member) {
    member.process.kill("SIGKILL");
    await once(member.process, "exit");
  }

  /** Starts a killed member again. */
  revive(member) {
    member.process = this.spawn(member.process.spawnargs.slice(1));
  }

  async leader() {
    const { text } = await this.send("GET", "/v1/leader");
    return this.members.find(({ name }) => text.includes(`"${name}"`));
  }

  /** Starts vizor and returns its `url`, and the `link` with its startup token if it prints one. */
  async attach(args, env = {}) {
    const vizor = this.spawn(
      ["vizor", "serve", "-addr", `127.0.0.1:${await freePort()}`, "-assets", UI_DIR, ...args],
      env,
    );
    const url = await until("start vizor", () => /is at (\S+),/.exec(vizor.output)?.[1]);
    const link = () => until("print the token", () => /open (\S+)\n/.exec(vizor.output)?.[1]);
    return { url, link, process: vizor };
  }
}

function field(number, ...parts) {
  const data = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const varint = (value) => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)]);
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(data.length)]), data]);
}

/** Returns an object as the API server stores it, with `data` as the map in field 2. */
export function kubernetesObject(kind, namespace, name, data, isBeingDeleted = false) {
  const entries = (number, map) =>
    Object.entries(map).map(([k, v]) => field(number, field(1, k), field(2, v)));
  const metadata = field(
    1,
    field(1, name),
    field(3, namespace),
    ...entries(11, { app: "shop" }),
    isBeingDeleted ? field(9, [8, 0x80, 0xd0, 0xd7, 0xd9, 6]) : [],
  );
  return Buffer.concat([
    Buffer.from("k8s\0"),
    field(1, field(1, "v1"), field(2, kind)),
    field(2, metadata, ...entries(2, data)),
  ]);
}
