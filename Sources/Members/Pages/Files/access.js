// The logged-in user, and the actions that the user's role permits. These checks only hide buttons; the coordinator
// enforces the roles.
import { fetchJSON, path } from "./api.js";

/** In ascending order: each role includes the permissions of the roles before it. */
const roles = ["read", "submit", "operate"];
const { caller: name, role } = document.body.dataset;

/** The coordinator writes the caller into the page. Null on an unauthenticated cluster, which permits everything. */
export const caller = role ? { name, role } : null;

export const may = needed => !caller || roles.indexOf(caller.role) >= roles.indexOf(needed);

/** The role `submit` may change only the batches that were submitted with the same token. */
export const mayChange = batch => may("operate") || (may("submit") && batch?.owner === caller.name);

/** Only the coordinator can delete the cookie, which is `HttpOnly`. The reload then gets the login page. */
export async function logOut() {
  await fetchJSON(path("login"), { method: "DELETE" });
  location.reload();
}
