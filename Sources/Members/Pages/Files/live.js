// Maintains `live`, the cluster's current state, from the coordinator's server-sent events (`GET /events`). All views
// share this one stream. Each event's JSON payload is called a frame.
import { fetchJSON, path, route } from "./api.js";

const watchers = new Set();

/** `state` is the connection's state: "begin", "live" or "broken". The cluster data comes from the coordinator. */
export const live = {
  state: "begin",
  lastFrameAt: 0,
  at: null,
  cluster: null,
  tasks: null,
  storage: null,
  waiting: {},
  rate: 0,
  rates: [],
  problems: [],
  problemsOmitted: 0,
  /** How many of `batches.count` are segments: the batches that store a queue's tasks. */
  segments: 0,
  batches: { count: 0, rows: new Map(), order: [] },
  /** `nodes`, `usage` and `names` share one index per node, its slot. A node is `[slot, state, load, lag]`. */
  nodes: [],
  usage: [],
  names: [],
};

/** The stream counts as broken after this many milliseconds without a frame. */
const silenceTimeout = 3000;
/**
 * Milliseconds to wait before leaving a standby coordinator, because a load balancer needs several health checks to
 * stop routing requests to it.
 */
const standbyTimeout = 10000;
const maxRates = 60;
let source = null;
let retry = 0;
let backoff = 1000;
let nextTry = 0;
let standby = null;
let sums = { seconds: 0, results: 0 };

/** Calls `callback` on changes, at most 4 times a second while the tab is visible. Returns an unsubscribe function. */
export function watch(callback) {
  watchers.add(callback);
  if (live.state !== "begin") callback(live);
  return () => watchers.delete(callback);
}

let notifiedAt = 0;
let isWaiting = false;
function changed() {
  if (isWaiting) return;
  isWaiting = true;
  const delay = Math.max(0, 250 - (performance.now() - notifiedAt));
  setTimeout(() => {
    isWaiting = false;
    notifiedAt = performance.now();
    for (const callback of watchers) callback(live);
  }, delay);
}

export function start() {
  document.addEventListener("visibilitychange", syncVisibility);
  syncVisibility();
  setInterval(() => {
    if (document.hidden || performance.now() - live.lastFrameAt < silenceTimeout) return;
    live.state = "broken";
    changed();
    // The connection may have dropped silently, for example when a laptop switches networks.
    if (source && performance.now() > nextTry) {
      nextTry = performance.now() + backoff;
      backoff = Math.min(backoff * 2, 8000);
      open();
    }
  }, 1000);
}

/** Closes the stream while the tab is hidden. When the tab is visible, reopens it and restarts the timeout. */
function syncVisibility() {
  if (document.hidden) return close();
  live.lastFrameAt = performance.now();
  open();
}

function close() {
  clearTimeout(retry);
  source?.close();
  source = null;
}

function open() {
  close();
  source = new EventSource(location.origin + path("events"));
  source.onmessage = event => {
    let frame;
    try {
      frame = JSON.parse(event.data);
    } catch {
      return; // Ignore a malformed frame instead of breaking the page.
    }
    live.lastFrameAt = performance.now();
    live.state = "live";
    backoff = 1000;
    standby = null;
    applyFrame(frame);
    changed();
  };
  source.onerror = () => {
    // Reconnect manually: `EventSource` gives up after one error response, such as from a starting coordinator.
    close();
    // `EventSource` does not expose the error. A regular request detects an expired login or a standby.
    fetchJSON(path("status")).then(followActive).catch(() => {});
    retry = setTimeout(open, backoff);
    backoff = Math.min(backoff * 2, 3000);
  };
}

/**
 * If this coordinator has become a standby, opens the same view on the active coordinator. The page has to navigate
 * there, because it may send requests only to its own origin.
 */
function followActive(status) {
  const active = status.standby && /^https?:\/\//.test(status.active) ? status.active : null;
  if (standby?.active !== active) standby = { active, since: performance.now() };
  if (!active || performance.now() - standby.since < standbyTimeout) return;
  location.assign(active + route(location.pathname) + location.search);
}

/** Applies a frame to `live`. A `full` frame replaces the state; other frames contain only changes. */
export function applyFrame(frame) {
  if (frame.full) {
    live.batches = { count: 0, rows: new Map(), order: [] };
    [live.nodes, live.usage, live.names, live.waiting, live.problems] = [[], [], [], {}, []];
    sums = { seconds: 0, results: 0 };
  }
  live.at = frame.at ?? live.at;
  for (const name of ["cluster", "tasks", "storage", "waiting", "problems", "rates"]) {
    if (frame[name]) live[name] = frame[name];
  }
  live.problemsOmitted = frame.problems_omitted ?? live.problemsOmitted;
  live.segments = frame.segments ?? live.segments;
  if (frame.rate_per_s !== undefined) live.rate = frame.rate_per_s;
  if (!frame.full) sampleRate();
  if (frame.names) applyNames(frame.names);
  for (const node of frame.nodes ?? []) live.nodes[node[0]] = node;
  for (const [slot, severity, rate, cpu, memory] of frame.usage ?? []) {
    live.usage[slot] = { severity, rate, cores: cpu && cpu / 100, memory: memory && memory * 1e6 };
  }
  if (frame.batches) applyBatches(frame.batches);
}

function applyNames(names) {
  if (Array.isArray(names)) live.names = names;
  else for (const [slot, name] of Object.entries(names)) live.names[slot] = name;
  // A null name means that the node was removed and its slot is free.
  live.names.forEach((name, slot) => name === null && (live.nodes[slot] = live.usage[slot] = null));
}

function applyBatches({ count, rows = [], gone = [] }) {
  const batches = live.batches;
  if (count !== undefined) batches.count = count;
  for (const id of gone) batches.rows.delete(id);
  for (const row of rows) batches.rows.set(row.id, row);
  // Running batches first, then newest first. IDs sort by time, because they begin with a timestamp.
  const rank = row => (row.state === "running" ? 0 : 1);
  // Queues have their own page, and a thousand of them would hide all other batches.
  const listed = [...batches.rows.values()].filter(row => !row.queue);
  batches.order = listed.sort((a, b) => rank(a) - rank(b) || (a.id < b.id ? 1 : -1));
}

/** Averages the per-second rates into one sample every five seconds, matching the history in the first frame. */
function sampleRate() {
  sums.seconds += 1;
  sums.results += live.rate;
  if (sums.seconds < 5) return;
  live.rates = [...live.rates, sums.results / sums.seconds].slice(-maxRates);
  sums = { seconds: 0, results: 0 };
}

/** Returns the number of nodes in each state, in the order of `nodeStates`. */
export function nodeCounts() {
  const counts = [0, 0, 0, 0, 0, 0];
  for (const node of live.nodes) if (node) counts[node[1]] += 1;
  return counts;
}

export const nodeStates = ["alive", "slow", "draining", "suspect", "dead", "left"];
