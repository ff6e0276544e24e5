// The one stream of the page: what the cluster is now, kept from its frames.
import { ask, path, route } from "./api.js";

const watchers = new Set();

/** `state` is "begin", "live" or "broken"; everything else is as the coordinator tells it. */
export const live = {
  state: "begin",
  heardAt: 0,
  at: null,
  cluster: null,
  tasks: null,
  storage: null,
  waiting: {},
  rate: 0,
  rates: [],
  problems: [],
  problemsOmitted: 0,
  /** How many of `batches.count` are segments of queues. */
  segments: 0,
  batches: { count: 0, rows: new Map(), order: [] },
  nodes: [],
  usage: [],
  names: [],
};

const silence = 3000;
/** A load balancer needs some health checks to stop sending requests to a standby, and the page waits for that. */
const standbyPatience = 10000;
const ratesKept = 60;
let source = null;
let retry = 0;
let pause = 1000;
let nextTry = 0;
let standby = null;
let sums = { seconds: 0, results: 0 };

/** Calls `body` at most four times a second while the tab is seen. Gives what ends that. */
export function watch(body) {
  watchers.add(body);
  if (live.state !== "begin") body(live);
  return () => watchers.delete(body);
}

let painted = 0;
let isWaiting = false;
function changed() {
  if (isWaiting) return;
  isWaiting = true;
  const rest = Math.max(0, 250 - (performance.now() - painted));
  setTimeout(() => {
    isWaiting = false;
    painted = performance.now();
    for (const body of watchers) body(live);
  }, rest);
}

export function start() {
  document.addEventListener("visibilitychange", begin);
  begin();
  setInterval(() => {
    if (document.hidden || performance.now() - live.heardAt < silence) return;
    live.state = "broken";
    changed();
    // The line may have died without a word, as when a laptop changes its network.
    if (source && performance.now() > nextTry) {
      nextTry = performance.now() + pause;
      pause = Math.min(pause * 2, 8000);
      open();
    }
  }, 1000);
}

/** A tab that nobody sees needs no stream; seen again, it has a moment to hear the first word. */
function begin() {
  if (document.hidden) return close();
  live.heardAt = performance.now();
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
      return; // One broken record never breaks the page.
    }
    live.heardAt = performance.now();
    live.state = "live";
    pause = 1000;
    standby = null;
    take(frame);
    changed();
  };
  source.onerror = () => {
    // A browser gives up for good where it is refused once, as a coordinator that starts does.
    close();
    // A stream does not say why it was refused; a call does, and knows the way out.
    ask(path("status")).then(followActive).catch(() => {});
    retry = setTimeout(open, pause);
    pause = Math.min(pause * 2, 3000);
  };
}

/** The page may call only its own origin. If that has become a standby, the same view opens at the active one. */
function followActive(status) {
  const active = status.standby && /^https?:\/\//.test(status.active) ? status.active : null;
  if (standby?.active !== active) standby = { active, since: performance.now() };
  if (!active || performance.now() - standby.since < standbyPatience) return;
  location.assign(active + route(location.pathname) + location.search);
}

/** Later frames have only what changed. */
export function take(frame) {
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
  if (!frame.full) takeRate();
  if (frame.names) takeNames(frame.names);
  for (const node of frame.nodes ?? []) live.nodes[node[0]] = node;
  for (const [slot, severity, rate, cpu, memory] of frame.usage ?? []) {
    live.usage[slot] = { severity, rate, cores: cpu && cpu / 100, memory: memory && memory * 1e6 };
  }
  if (frame.batches) takeBatches(frame.batches);
}

function takeNames(names) {
  if (Array.isArray(names)) live.names = names;
  else for (const [place, name] of Object.entries(names)) live.names[place] = name;
  // Whose name has gone has left the list, and its place is free.
  live.names.forEach((name, place) => name === null && (live.nodes[place] = live.usage[place] = null));
}

function takeBatches({ count, rows = [], gone = [] }) {
  const batches = live.batches;
  if (count !== undefined) batches.count = count;
  for (const id of gone) batches.rows.delete(id);
  for (const row of rows) batches.rows.set(row.id, row);
  // Running ones first, then newest: an identifier begins with its birth.
  const rank = row => (row.state === "running" ? 0 : 1);
  // Queues have their own page, and a thousand of them would hide all other batches.
  const listed = [...batches.rows.values()].filter(row => !row.queue);
  batches.order = listed.sort((a, b) => rank(a) - rank(b) || (a.id < b.id ? 1 : -1));
}

/** A value each five seconds, as in the first frame. */
function takeRate() {
  sums.seconds += 1;
  sums.results += live.rate;
  if (sums.seconds < 5) return;
  live.rates = [...live.rates, sums.results / sums.seconds].slice(-ratesKept);
  sums = { seconds: 0, results: 0 };
}

/** Nodes by state, as places 0 to 5: alive, slow, draining, suspect, dead, left. */
export function nodeCounts() {
  const counts = [0, 0, 0, 0, 0, 0];
  for (const node of live.nodes) if (node) counts[node[1]] += 1;
  return counts;
}

export const nodeStates = ["alive", "slow", "draining", "suspect", "dead", "left"];
