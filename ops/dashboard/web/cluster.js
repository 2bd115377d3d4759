// The page of PD.

import { showActivity } from "./activity.js";
import { byId, choice, update } from "./dom.js";
import { bytes, counted, joined, latency, rate } from "./format.js";
import { Graphs } from "./graphs.js";
import { HeatMap } from "./heat_map.js";
import { showHotKeys } from "./hot_keys.js";
import { showProcesses } from "./processes.js";
import { watch } from "./watch.js";

/** @type {import("./graph.js").Plan[]} */
const PLANS = [
  { title: "Reads and writes", unit: "keys per second", format: rate, topMin: 10, lines: [
    { series: "reads_per_second", label: "Reads", colour: "first", style: "area" },
    { series: "writes_per_second", label: "Writes", colour: "second" },
  ] },
  { title: "Conflicts", unit: "per second", format: rate, topMin: 2, lines: [
    { series: "conflicts_per_second", label: "Conflicts", colour: "third", style: "area" },
  ] },
  { title: "Latency", unit: "at the stores", format: latency, topMin: 0.001, lines: [
    { series: "read_p99_seconds", label: "Read p99", colour: "first" },
    { series: "read_p50_seconds", label: "p50", colour: "first", style: "dashed" },
    { series: "write_p99_seconds", label: "Write p99", colour: "second" },
    { series: "write_p50_seconds", label: "p50", colour: "second", style: "dashed" },
  ] },
  { title: "Disk space", unit: "all stores", format: bytes, topMin: 1024, lines: [
    { series: "disk_used_bytes", label: "Used", colour: "first", style: "area" },
    { series: "data_bytes", label: "Data", colour: "second" },
    { series: "disk_capacity_bytes", label: "Capacity", colour: "muted", style: "dashed" },
  ] },
];

// The first screen asks first, so that it does not wait behind the larger replies.
watch({
  path: "cluster",
  server: "This member of PD",
  onRecovery: refresh,
  show(/** @type {Api.Cluster} */ cluster) {
    update(byId("summary"), cluster.regions !== null &&
      joined(counted(cluster.stores.length, "store"), counted(cluster.regions, "region")));
    update(byId("about"),
      joined(`NoKV ${cluster.version}`, cluster.cluster_id && `cluster ${cluster.cluster_id}`));
    showHotKeys(cluster.hot_keys);
    showProcesses(cluster);
    showActivity(cluster);
  },
});

const minutes = choice("minutes", refresh);
const graphs = new Graphs(PLANS, minutes);
const heatMap = new HeatMap(minutes);

function refresh() {
  graphs.refresh();
  heatMap.refresh();
}
