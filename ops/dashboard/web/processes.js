// The tables of the stores, the members of PD and the gateways. Those in trouble come first.

import { byId, element, update } from "./dom.js";
import { age, bytes, count, joined, percent, rate } from "./format.js";
import { badge, bar, clipped, pageLink } from "./marks.js";
import { Table, numberColumn } from "./table.js";

/** @typedef {import("./marks.js").Tone} Tone */
/** @typedef {{tone: Tone, text: string}} Condition */

const STORES_SHOWN = 12;
/** @type {Tone[]} */
const URGENCY = ["ok", "unknown", "busy", "warning", "problem", "outage"];

/** @type {Record<string, Condition | undefined>} */
const CONDITIONS = {
  up: { tone: "ok", text: "Up" },
  joining: { tone: "busy", text: "Joining" },
  catching_up: { tone: "busy", text: "Catching up" },
  draining: { tone: "busy", text: "Draining" },
  unknown: { tone: "unknown", text: "Not heard yet" },
  not_ready: { tone: "warning", text: "Not ready" },
  silent: { tone: "problem", text: "Unreachable" },
  down: { tone: "problem", text: "Down" },
  nearly_full: { tone: "warning", text: "Disk nearly full" },
  full: { tone: "problem", text: "Disk full" },
  slow: { tone: "problem", text: "Disk slow" },
};

/** @type {Record<string, string | undefined>} */
const FAULTS = {
  disk_full: "Disk full",
  disk_slow: "Disk slow",
  disk_failed: "Disk failed",
  no_pd: "Cut off from PD",
  no_peers: "Cut off",
  not_accepting: "Not accepting",
  certificate_expired: "Certificate expired",
  cpu_starved: "Starved of CPU",
  unreachable: "Partly unreachable",
  probe_fails: "Probe fails",
  requests_fail: "Requests fail",
};

/**
 * @param {{state: string, silent_seconds: number | null, disk?: string | null, faults?: string[]}} process
 * @returns {Condition}
 */
function conditionOf({ state, silent_seconds: seconds, disk, faults }) {
  const name = state === "up" && disk && disk !== "ok" ? disk : state;
  const { tone, text } = CONDITIONS[name] ?? { tone: "unknown", text: name };
  const isGone = state === "silent" || state === "down";
  const shown = isGone && seconds ? `${text} for ${age(seconds)}` : text;
  if (!faults?.length) return { tone, text: shown };
  return { tone: "problem", text: joined(isGone && shown, FAULTS[faults[0]] ?? "Unhealthy") };
}

/**
 * @param {Api.Member} member
 * @returns {Condition}
 */
function memberCondition(member) {
  return conditionOf({ ...member, state: member.is_silent ? "silent" : "up" });
}

/**
 * @template Row
 * @param {(row: Row) => Condition} condition
 * @returns {import("./table.js").Column<Row>}
 */
function stateColumn(condition) {
  return {
    title: "State",
    cell: (row) => [badge(condition(row).tone, condition(row).text)],
    order: (row) => URGENCY.indexOf(condition(row).tone),
    style: "state",
  };
}

/**
 * @template Row
 * @param {Row[]} rows
 * @param {(row: Row) => Condition} condition
 */
function urgentFirst(rows, condition) {
  const urgency = (/** @type {Row} */ row) => URGENCY.indexOf(condition(row).tone);
  return [...rows].sort((a, b) => urgency(b) - urgency(a));
}

/** @type {(name: string, note: string) => Element[]} */
const named = (name, note) => [clipped("b", name), clipped("small", note)];

/** @param {Api.Store} store */
const placeOf = ({ zone, rack, host }) => joined(zone && `zone ${zone}`, rack && `rack ${rack}`, host);

/** @param {Api.Store} store */
const usedPart = ({ capacity_bytes: capacity, available_bytes: available }) =>
  (capacity && available !== null ? 1 - available / capacity : null);

/** @param {Api.Store} store */
function diskCell(store) {
  const part = usedPart(store);
  if (part === null) return [percent(part)];
  return [element("div", { class: "disk" },
    bar(part, { role: "meter", label: "Used disk space", tone: CONDITIONS[store.disk ?? ""]?.tone }),
    element("span", {}, percent(Math.ceil(part * 100 - 1e-9) / 100)), // `df` rounds up too.
    element("small", {}, `${bytes(store.available_bytes)} free`))];
}

/** @type {Table<Api.Store>} */
const stores = new Table(byId("stores"), {
  label: "Stores",
  key: (store) => store.id,
  tone: (store) => conditionOf(store).tone,
  limit: STORES_SHOWN,
  empty: "No store to show.",
  columns: [
    { title: "Store", cell: (store) => named(`Store ${store.id}`, store.address),
      order: (store) => `${store.id}`, style: "first" },
    stateColumn(conditionOf),
    { title: "Place", cell: (store) => [placeOf(store) && clipped("span", placeOf(store))],
      order: placeOf, style: "wide place" },
    { title: "Disk", cell: diskCell, order: usedPart, style: "wide" },
    numberColumn("Data", (store) => store.data_bytes, bytes),
    numberColumn("Leaders", (store) => store.leaders, count),
    numberColumn("Replicas", (store) => store.replicas, count),
    numberColumn("Reads/s", (store) => store.reads_per_second, rate),
    numberColumn("Writes/s", (store) => store.writes_per_second, rate),
  ],
});

/** @type {Table<Api.Member>} */
const members = new Table(byId("members"), {
  label: "Members of PD",
  key: (member) => member.id,
  tone: (member) => memberCondition(member).tone,
  limit: 7,
  empty: "The members are not known.",
  columns: [
    { title: "Member", cell: (member) => named(`Member ${member.id}`, member.address),
      order: (member) => `${member.id}`, style: "first" },
    stateColumn(memberCondition),
    { title: "Role", order: (member) => member.role,
      cell: (member) => [element(member.role === "leader" ? "b" : "span", {}, member.role)] },
    numberColumn("Entries behind", (member) => member.entries_behind, count),
    { title: "Dashboard", order: (member) => member.page_url ?? "",
      cell: (member) => [member.is_self ? "this one" : pageLink(member.page_url, "Open") ?? "–"] },
  ],
});

/** @type {Table<Api.ListedGateway>} */
const gateways = new Table(byId("gateways"), {
  label: "Gateways",
  key: (gateway) => `${gateway.address} ${gateway.host}`,
  tone: (gateway) => conditionOf(gateway).tone,
  limit: 5,
  empty: "No Redis gateway reports to PD.",
  columns: [
    { title: "Gateway", order: (gateway) => gateway.address, style: "first",
      cell: (gateway) => named(gateway.address, joined(gateway.host, gateway.version, gateway.problem)) },
    stateColumn((/** @type {Api.ListedGateway} */ gateway) => conditionOf(gateway)),
    numberColumn("Uptime", (gateway) => gateway.uptime_seconds, age),
    numberColumn("Clients", (gateway) => gateway.clients, count),
    numberColumn("Commands/s", (gateway) => gateway.commands_per_second, rate),
  ],
});

const filter = /** @type {HTMLInputElement} */ (byId("store-filter"));
/** @type {Api.Store[]} */
let allStores = [];

function showStores() {
  const wanted = filter.value.trim().toLowerCase();
  filter.hidden = allStores.length <= STORES_SHOWN && !wanted;
  stores.show(allStores.filter((store) =>
    joined(`store ${store.id}`, store.address, placeOf(store), conditionOf(store).text)
      .toLowerCase().includes(wanted)));
}
filter.addEventListener("input", showStores);

/**
 * Returns a text such as "4 up · 1 unreachable".
 * @param {{state: string, faults?: string[]}[]} processes
 */
function tally(processes) {
  const states = processes.map(({ state, faults }) => (state === "up" && faults?.length ? "unhealthy" : state));
  const wordFor = (/** @type {string} */ state) => (state === "silent" ? "unreachable" : state.replace("_", " "));
  return joined(...[...new Set(states)].sort().reverse().map((state) =>
    `${count(states.filter((other) => other === state).length)} ${wordFor(state)}`));
}

/** @param {Api.Cluster} cluster */
export function showProcesses(cluster) {
  allStores = urgentFirst(cluster.stores, conditionOf);
  showStores();
  members.show(urgentFirst(cluster.members, memberCondition));
  gateways.show(urgentFirst(cluster.gateways, conditionOf));
  update(byId("stores-note"), tally(cluster.stores));
  update(byId("gateways-note"), tally(cluster.gateways));
}
