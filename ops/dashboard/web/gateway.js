// The page of a Redis gateway.

import { byId, choice, element, update } from "./dom.js";
import { age, bytes, clock, count, counted, joined, latency, rate } from "./format.js";
import { Graphs } from "./graphs.js";
import { showHotKeys } from "./hot_keys.js";
import { List } from "./list.js";
import { Table, numberColumn } from "./table.js";
import { watch } from "./watch.js";

/** @type {import("./graph.js").Plan[]} */
const PLANS = [
  { title: "Commands", unit: "per second", format: rate, topMin: 10, lines: [
    { series: "commands_per_second", label: "Commands", colour: "first", style: "area" },
    { series: "errors_per_second", label: "Errors", colour: "problem" },
  ] },
  { title: "Latency", unit: "of commands", format: latency, topMin: 0.0001, lines: [
    { series: "p99_seconds", label: "p99", colour: "first" },
    { series: "p50_seconds", label: "p50", colour: "first", style: "dashed" },
  ] },
  { title: "Memory", format: bytes, topMin: 1024, lines: [
    { series: "memory_bytes", label: "Used", colour: "third", style: "area" },
  ] },
];

// A gateway of a cluster has no disk.
/** @type {Record<Api.Gateway["mode"], import("./graph.js").Plan>} */
const LAST_PLAN = {
  embedded: { title: "Disk space", format: bytes, topMin: 1024, lines: [
    { series: "data_bytes", label: "Data", colour: "first", style: "area" },
    { series: "disk_available_bytes", label: "Free", colour: "muted", style: "dashed" },
  ] },
  cluster: { title: "Clients", format: count, topMin: 10, lines: [
    { series: "clients", label: "Clients", colour: "first", style: "area" },
  ] },
};

/** @type {Table<Api.Command>} */
const commands = new Table(byId("commands"), {
  label: "Commands",
  key: (command) => command.name,
  limit: 8,
  empty: "No client has sent a command yet.",
  columns: [
    { title: "Command", cell: (command) => [element("b", { class: "key" }, command.name)],
      order: (command) => command.name, style: "first" },
    numberColumn("Calls/s", (command) => command.calls_per_second, rate),
    numberColumn("Calls", (command) => command.calls, count),
    numberColumn("Errors", (command) => command.errors, count),
    numberColumn("Mean time", (command) => command.mean_seconds, latency),
  ],
});
const slow = new List(byId("slow"), { limit: 5, empty: "No command has been slow." });

/** @type {Graphs | undefined} */
let graphs;
const minutes = choice("minutes", () => graphs?.refresh());

watch({
  path: "gateway",
  server: "This gateway",
  onRecovery: () => graphs?.refresh(),
  show(/** @type {Api.Gateway} */ gateway) {
    graphs ??= new Graphs([...PLANS, LAST_PLAN[gateway.mode]], minutes);
    update(byId("summary"), joined(gateway.mode === "cluster" ? "of a cluster" : "embedded",
      counted(gateway.clients, "client"), `up for ${age(gateway.uptime_seconds)}`));
    update(byId("about"), `NoKV ${gateway.version}`);
    commands.show(gateway.commands);
    slow.show(gateway.slow_commands, (entry) =>
      element("li", { "data-key": entry.id },
        element("span", { class: "key" }, entry.command),
        element("b", { class: "number" }, latency(entry.duration_seconds)),
        element("small", { title: clock(entry.at_ms) },
          joined(`${age((gateway.now_ms - entry.at_ms) / 1000)} ago`, entry.client))));
    byId("hot-lists").hidden = !gateway.hot_keys;
    byId("hot-elsewhere").hidden = Boolean(gateway.hot_keys);
    if (gateway.hot_keys) showHotKeys(gateway.hot_keys);
  },
});
