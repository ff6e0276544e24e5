// The dashboard's HTTP client for the coordinator's API: URL building, retries and polling. It also formats a task as a
// curl command. A failed request throws an error whose message can be shown to the user.
import { t } from "./texts.js";

/** How long a mutating request is retried while no coordinator is active, in milliseconds. */
const retryTimeout = 60000;
/** The coordinator's error codes that mean that a retry may succeed. */
const transient = ["starting", "draining", "standby", "deposed", "twin_active", "journal_failing", "key_in_use"];

/** The timeout of a request that scans a queue's dead letters (its failed tasks), in milliseconds. */
const scanTimeout = 600000;
/** The timeout of other requests: 10 seconds, plus one second for each 100 kB of the request body. */
const timeoutFor = content => 10000 + Math.round((content?.length ?? content?.size ?? 0) / 100);

/** Adds a timeout to `signal`, so that a silently dropped connection cannot block a page forever. */
function withTimeout(signal, timeout) {
  if (!AbortSignal.any) return signal;
  return AbortSignal.any([AbortSignal.timeout(timeout), ...(signal ? [signal] : [])]);
}

/** Makes an idempotency key. `crypto.randomUUID` is unavailable on a page without TLS. */
const newKey = () => "dashboard-" + crypto.getRandomValues(new Uint32Array(4)).join("-");

/** The coordinator's URL, with its trailing slash. A reverse proxy may serve the coordinator under a sub-path. */
const base = import.meta.url.replace(/assets\/[^/]*$/, "");
const prefix = base.replace(/^[a-z]+:\/\/[^/]*/, "");

/** Builds the URL path of a coordinator resource, including the proxy's sub-path. All links and requests use this. */
export const path = (...parts) => prefix + parts.map(encodeURIComponent).join("/");

/** The inverse of `path`: strips the proxy's sub-path. Returns "" if `pathname` is outside the sub-path. */
export const route = pathname => (pathname.startsWith(prefix) ? pathname.slice(prefix.length - 1) : "");

/**
 * Sends a request and returns the parsed JSON response.
 *
 * A mutating request is retried during a failover; a POST carries an idempotency key, so it takes effect only once. A
 * GET is not retried, because its view shows the error and polls again. Set `scans` for a request that scans a queue's
 * dead letters. Such a request may take minutes and is not idempotent, so it is sent only once.
 */
export async function fetchJSON(
  address, { method = "GET", body, type = "application/json", signal, scans = false } = {},
) {
  const headers = { Accept: "application/json" };
  if (body !== undefined) headers["Content-Type"] = type;
  if (method === "POST") headers["Idempotency-Key"] = newKey();
  const content = body === undefined || typeof body === "string" || body instanceof Blob ? body : JSON.stringify(body);
  const deadline = performance.now() + retryTimeout;
  for (;;) {
    try {
      // Caching is disabled because the browser would confuse the JSON with the HTML page at the same URL.
      const timeout = scans ? scanTimeout : timeoutFor(content);
      const options = { method, headers, body: content, cache: "no-store", signal: withTimeout(signal, timeout) };
      return await attempt(address, options);
    } catch (error) {
      if (method === "GET" || scans || !error.isTransient || performance.now() > deadline) throw error;
    }
    await new Promise(resume => setTimeout(resume, 1000));
  }
}

const unreachable = () => Object.assign(new Error(t("unreachable")), { isTransient: true });

/** Handles a rejected `fetch` or read. Replaces the browser's error, whose message would not help the user. */
export function networkFailed(error) {
  throw error.name === "AbortError" ? error : unreachable();
}

async function attempt(address, options) {
  const response = await request(address, options);
  return parsed(await response.text().catch(networkFailed));
}

/** Sends one request. Returns the response with its body unread, or throws if the status is not 2xx. */
export async function request(address, options) {
  // A relative URL would inherit `user:password@` from the page's URL, and `fetch` rejects such URLs.
  const response = await fetch(location.origin + address, options).catch(networkFailed);
  if (response.ok) return response;
  const value = parsed(await response.text().catch(networkFailed));
  const code = /^urn:ignareo:problem:(.*)/.exec(value?.type)?.[1];
  // Reloading shows the login page, which a secured cluster serves at the current URL.
  if (response.status === 401 || code === "unauthorized") location.reload();
  // Without one of the coordinator's error codes, these statuses are taken to come from a reverse proxy.
  if (!code && [502, 503, 504].includes(response.status)) throw unreachable();
  const error = new Error(value?.detail ?? value?.title ?? `${response.status} ${response.statusText}`);
  throw Object.assign(error, { status: response.status, code, isTransient: transient.includes(code) });
}

/** Parses JSON text. Returns null if the text is invalid. */
export function parsed(content) {
  try {
    return JSON.parse(content);
  } catch {
    return null;
  }
}

/**
 * Calls `load` every `seconds` while the view is open and the tab is visible, until `load` returns "end". Errors go to
 * `view.failed`. Returns a function that triggers an immediate poll. Calls to `load` never overlap.
 */
export function poll(view, seconds, load) {
  const controller = new AbortController();
  const { signal } = controller;
  let timer = 0;
  let isLoading = false;
  let isPollRequested = false;

  /** Polls once. Returns the seconds until the next poll, or null to stop. */
  async function pollOnce() {
    const slowTimer = setTimeout(() => view.failed?.(new Error(t("unreachable"))), 3000);
    try {
      return (await load(signal)) === "end" ? null : seconds;
    } catch (error) {
      if (signal.aborted) return null;
      view.failed?.(error);
      // Stop if the resource does not exist. After other errors, wait at least 3 seconds.
      return error.status === 404 ? null : Math.max(seconds, 3);
    } finally {
      clearTimeout(slowTimer);
    }
  }

  async function tick() {
    clearTimeout(timer);
    // A call during a load only requests another poll, which starts as soon as that load ends.
    isPollRequested = isLoading;
    if (isLoading) return;
    isLoading = true;
    const delay = document.hidden ? seconds : await pollOnce();
    isLoading = false;
    if (signal.aborted || (delay === null && !isPollRequested)) return;
    timer = setTimeout(tick, isPollRequested ? 0 : delay * 1000);
  }

  view.atEnd(() => {
    clearTimeout(timer);
    controller.abort();
  });
  tick();
  return tick;
}

const quoted = text => "'" + String(text).replaceAll("'", "'\\''") + "'";

/** Formats an HTTP task as an equivalent curl command. For other task types, the command resubmits the task. */
export function curl(task) {
  const args = task?.args;
  if (task?.task !== "http" || typeof args?.url !== "string") {
    const body = quoted(JSON.stringify({ tasks: [task] }));
    const url = location.protocol === "file:" ? '"$IGNAREO_COORDINATOR/batches"' : location.origin + path("batches");
    return `curl -s ${url} -H 'Content-Type: application/json' -d ${body}`;
  }
  // The command must send only what the task specifies, so it avoids curl's URL globbing and `@file` arguments.
  const words = ["curl", "-i", "--globoff"];
  const method = args.method ?? "GET";
  const content = args.json !== undefined ? JSON.stringify(args.json) : args.body;
  if (method === "HEAD") words.push("--head");
  else if (method !== "GET" || content !== undefined || args.form) words.push("-X", quoted(method));
  for (const [name, value] of Object.entries(args.headers ?? {})) words.push("-H", quoted(`${name}: ${value}`));
  if (args.json !== undefined) words.push("-H", quoted("Content-Type: application/json"));
  if (content !== undefined) words.push("--data-raw", quoted(content));
  for (const [flag, fields] of [["--data-urlencode", args.form], ["--url-query", args.query]]) {
    for (const [name, value] of Object.entries(fields ?? {})) words.push(flag, quoted(`${name}=${value}`));
  }
  // The coordinator redacts credentials, so the command has a placeholder.
  if ("auth" in args) words.push("-u", "USER:PASSWORD");
  if (args.follow_redirects !== false) words.push("-L");
  return [...words, "--url", quoted(args.url)].join(" ");
}

/** Returns whether the coordinator redacted nothing from the task, so that the dashboard can resubmit it. */
export function isUnredacted(task) {
  // The coordinator replaces credentials with "…". A field named in `hidden` always counts as redacted. To find such a
  // field at any depth, the replacer turns its value into NUL, which `JSON.stringify` writes as `\u0000`.
  const hidden = ["auth", "client_cert", "ca"];
  const text = JSON.stringify(task ?? {}, (key, value) => (hidden.includes(key) ? "\u0000" : value));
  return !text.includes("\\u0000") && !text.includes("…");
}
