// Calls to the coordinator. What it refuses comes as an error whose message is for people.
import { t } from "./texts.js";

/** How long a change is resent while no coordinator is active. */
const patience = 60000;
/** Problems by which a coordinator says that a later attempt will be served. */
const transient = ["starting", "draining", "standby", "deposed", "twin_active", "journal_failing", "key_in_use"];

const scanTimeout = 600000;
/** A body gets a second more for each 100 kB. */
const timeoutFor = content => 10000 + Math.round((content?.length ?? content?.size ?? 0) / 100);

/** A connection that has died silently must not hold a page for ever. */
function limited(signal, timeout) {
  if (!AbortSignal.any) return signal;
  return AbortSignal.any([AbortSignal.timeout(timeout), ...(signal ? [signal] : [])]);
}

/** `crypto.randomUUID` is missing on a page without TLS. */
const newKey = () => "dashboard-" + crypto.getRandomValues(new Uint32Array(4)).join("-");

/** The coordinator's URL, with its final slash. A reverse proxy may serve it under a sub-path. */
const base = import.meta.url.replace(/assets\/[^/]*$/, "");
const prefix = base.replace(/^[a-z]+:\/\/[^/]*/, "");

/** The path in the browser of one of the coordinator's resources. Every link and request uses it. */
export const path = (...parts) => prefix + parts.map(encodeURIComponent).join("/");

/** The reverse: the coordinator's own path for a path in the browser; "" if that is outside the sub-path. */
export const route = pathname => (pathname.startsWith(prefix) ? pathname.slice(prefix.length - 1) : "");

/**
 * JSON of a GET, or of a change. A change is resent through a failover, a POST with a key so that it takes effect once.
 * A GET fails at once, because its view shows that and polls. A request that `scans` a queue's dead letters may take
 * minutes, and has no key, so it is sent only once.
 */
export async function ask(address, { method = "GET", body, type = "application/json", signal, scans = false } = {}) {
  const headers = { Accept: "application/json" };
  if (body !== undefined) headers["Content-Type"] = type;
  if (method === "POST") headers["Idempotency-Key"] = newKey();
  const content = body === undefined || typeof body === "string" || body instanceof Blob ? body : JSON.stringify(body);
  const deadline = performance.now() + patience;
  for (;;) {
    try {
      // The browser's cache would mix it with the page of the same address.
      const timeout = scans ? scanTimeout : timeoutFor(content);
      const options = { method, headers, body: content, cache: "no-store", signal: limited(signal, timeout) };
      return await attempt(address, options);
    } catch (error) {
      if (method === "GET" || scans || !error.isTransient || performance.now() > deadline) throw error;
    }
    await new Promise(resume => setTimeout(resume, 1000));
  }
}

const unreachable = () => Object.assign(new Error(t("unreachable")), { isTransient: true });

/** Handles a rejected `fetch` or read, whose own message tells the user nothing. */
export function networkFailed(error) {
  throw error.name === "AbortError" ? error : unreachable();
}

async function attempt(address, options) {
  const answer = await request(address, options);
  return parsed(await answer.text().catch(networkFailed));
}

/** A successful response whose body has not been read yet. */
export async function request(address, options) {
  // A relative URL would inherit `user:password@` from the page's URL, and `fetch` rejects such URLs.
  const answer = await fetch(location.origin + address, options).catch(networkFailed);
  if (answer.ok) return answer;
  const value = parsed(await answer.text().catch(networkFailed));
  const code = /^urn:ignareo:problem:(.*)/.exec(value?.type)?.[1];
  // A secured cluster serves its login page at the URL of this page.
  if (answer.status === 401 || code === "unauthorized") location.reload();
  if (!code && [502, 503, 504].includes(answer.status)) throw unreachable();
  const refusal = new Error(value?.detail ?? value?.title ?? `${answer.status} ${answer.statusText}`);
  throw Object.assign(refusal, { status: answer.status, isTransient: transient.includes(code) });
}

/** The value of a JSON text; null if it is invalid. */
export function parsed(content) {
  try {
    return JSON.parse(content);
  } catch {
    return null;
  }
}

/**
 * Asks again and again while the view is there and the tab is seen, until `ask` gives "end". The function that it gives
 * asks at once, and never twice at a time.
 */
export function poll(view, seconds, ask) {
  const controller = new AbortController();
  const { signal } = controller;
  let timer = 0;
  let isAsking = false;
  let isWanted = false;

  async function once() {
    const late = setTimeout(() => view.failed?.(new Error(t("unreachable"))), 3000);
    try {
      return (await ask(signal)) === "end" ? null : seconds;
    } catch (error) {
      if (signal.aborted) return null;
      view.failed?.(error);
      return error.status === 404 ? null : Math.max(seconds, 3);
    } finally {
      clearTimeout(late);
    }
  }

  async function turn() {
    clearTimeout(timer);
    isWanted = isAsking;
    if (isAsking) return;
    isAsking = true;
    const pause = document.hidden ? seconds : await once();
    isAsking = false;
    if (signal.aborted || (pause === null && !isWanted)) return;
    timer = setTimeout(turn, isWanted ? 0 : pause * 1000);
  }

  view.atEnd(() => {
    clearTimeout(timer);
    controller.abort();
  });
  turn();
  return turn;
}

const quoted = text => "'" + String(text).replaceAll("'", "'\\''") + "'";

/** The request of a task as a line for a shell. Of other types, the line that submits the task again. */
export function curl(task) {
  const args = task?.args;
  if (task?.task !== "http" || typeof args?.url !== "string") {
    const body = quoted(JSON.stringify({ tasks: [task] }));
    const url = location.protocol === "file:" ? '"$IGNAREO_COORDINATOR/batches"' : location.origin + path("batches");
    return `curl -s ${url} -H 'Content-Type: application/json' -d ${body}`;
  }
  // Whoever runs the line must send what the task says, and no file or list of URLs of his own.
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
  // The coordinator shows nobody who asks and how that is proved.
  if ("auth" in args) words.push("-u", "USER:PASSWORD");
  if (args.follow_redirects !== false) words.push("-L");
  return [...words, "--url", quoted(args.url)].join(" ");
}

/** Whether all of the task is shown, so that it can be sent once more from here. */
export function isWhole(task) {
  const hidden = ["auth", "client_cert", "ca"];
  const text = JSON.stringify(task ?? {}, (key, value) => (hidden.includes(key) ? "\u0000" : value));
  return !text.includes("\\u0000") && !text.includes("…");
}
