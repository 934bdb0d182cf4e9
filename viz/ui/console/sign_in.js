// Signing in to the cluster, and out again.

import { muted } from "../core/html.js";
import { notify } from "../core/shell.js";
import { call, isDenial, session } from "./api.js";
import { field, openForm } from "./form.js";
import { refresh } from "./reads.js";

/** Forgets the viewer's token, and revokes it unless the viewer has brought it along. */
export async function signOut() {
  const { token, ownsToken } = session;
  Object.assign(session, { token: "", user: "", ownsToken: false });
  refresh();
  if (!ownsToken) return;
  await call("DELETE", "login", {}, "", "", token).catch((error) => {
    if (isDenial(error)) return; // The token is no longer valid.
    notify(`You are signed out, but your token may work until it expires: ${error.message}`);
  });
}

/**
 * @param {string} user Empty if `secret` is a token.
 * @param {string} secret
 */
async function authenticate(user, secret) {
  if (user) {
    const body = JSON.stringify({ user, password: secret });
    const { token } = await call("POST", "login", {}, body, "", "");
    return { token, user, ownsToken: true };
  }
  const token = secret.trim();
  if (token === "") throw new Error("Enter a user and a password, or a token.");
  const { name, auth_enabled: isEnabled } = await call("GET", "login", {}, "", "", token);
  if (!isEnabled) throw new Error("The cluster has no authentication, so you need not sign in.");
  return { token, user: name, ownsToken: false };
}

export function signIn() {
  const content = [
    field("User (empty for a token)", "input", { name: "user" }),
    field("Password or token", "input", { name: "secret", type: "password" }),
    muted("This tab keeps the token in memory, and vizor only passes it on."),
  ];
  openForm("Sign in to the cluster", content, "Sign in", async (textOf) => {
    const identity = await authenticate(textOf("user"), textOf("secret")).catch((error) => {
      throw new Error(error.message); // The heading of a denial would advise signing in.
    });
    Object.assign(session, identity);
  });
}
