// Shows what the cluster does: repairs, moves and splits, regions without a leader, and events.

import { byId, element, update } from "./dom.js";
import { age, bytes, clock, count, counted, joined } from "./format.js";
import { List } from "./list.js";
import { LEVEL_NAMES, badge, bar, icon, withCommands } from "./marks.js";

const running = new List(byId("running"), { limit: 5 });
const leaderless = new List(byId("leaderless"), { limit: 6 });
const events = new List(byId("events"), { limit: 8, empty: "Nothing has happened yet." });

/**
 * @typedef {object} Work
 * @property {string} title
 * @property {string} explanation
 * @property {string} amount
 * @property {number | null} part The part that is done, or null if nothing is under way.
 */

/**
 * @param {Api.Tasks} tasks
 * @returns {Work[]}
 */
function workOf({ repair, balance }) {
  const replicas = repair.replicas_done + repair.replicas_left;
  const size = balance.bytes_done + balance.bytes_left;
  const repairing = (repair.regions > 0 || repair.replicas_left > 0) && {
    amount: `${count(repair.replicas_done)} of ${counted(replicas, "replica")}`,
    part: repair.replicas_done / Math.max(replicas, 1),
  };
  const moving = balance.bytes_left > 0 && !balance.is_paused && {
    amount: `${bytes(balance.bytes_done)} of ${bytes(size)}`,
    part: balance.bytes_done / size,
  };
  return [
    { title: "Repair", explanation: repair.explanation, ...(repairing || { amount: "Idle", part: null }) },
    { title: "Balance", explanation: balance.explanation,
      ...(moving || { amount: balance.is_paused ? "Paused" : "Idle", part: null }) },
  ];
}

/**
 * A store that joins or drains is no finding, but it belongs on the first screen.
 * @param {Api.Store[]} stores
 * @param {Work | undefined} work
 */
function showUnderWay(stores, work) {
  const changes = ["joining", "draining"].map((state) => {
    const ids = stores.filter((store) => store.state === state).map((store) => store.id);
    return ids.length > 1 ? `${count(ids.length)} stores are ${state}` : ids[0] && `Store ${ids[0]} is ${state}`;
  });
  const title = joined(...changes) || (work && "Replicas are moving");
  byId("under-way").hidden = !title;
  update(byId("under-way"), icon("busy"), element("b", {}, title),
    work && element("span", {}, `${work.title}: ${work.amount}`), work && bar(work.part ?? 0));
}

/** @param {Api.Cluster} cluster */
export function showActivity(cluster) {
  const { tasks, regions_without_leader: lost } = cluster;
  const { done } = tasks;
  const work = workOf(tasks);
  showUnderWay(cluster.stores, work.find(({ part }) => part !== null));
  update(byId("progress"), ...work.map(workItem));
  running.show(tasks.running, taskItem);
  const unlisted = tasks.running_count - tasks.running.length;
  update(byId("unlisted"), unlisted > 0 && `PD lists the oldest of ${counted(tasks.running_count, "task")}.`);
  const counts = { Splits: done.splits, Merges: done.merges, Moves: done.moves, Repairs: done.repairs };
  update(byId("done-counts"), ...Object.entries(counts).map(([title, number]) =>
    element("div", {}, element("dt", {}, title), element("dd", {}, count(number)))));

  byId("leaderless").hidden = lost.count === 0;
  update(byId("leaderless-title"), badge("outage", `${counted(lost.count, "region")} without a leader`));
  leaderless.show(lost.list, (region) =>
    element("li", { "data-key": region.id }, element("b", {}, `Region ${region.id}`),
      element("small", {}, joined(region.age_seconds !== null && `for ${age(region.age_seconds)}`,
        region.last_store_id && `last led by store ${region.last_store_id}`))));

  events.show(cluster.events, (event) =>
    element("li", { "data-key": event.id },
      event.level === "ok" ? icon("note") : icon(event.level, LEVEL_NAMES[event.level]),
      element("p", {}, event.text),
      element("small", { title: clock(event.at_ms) }, `${age((cluster.now_ms - event.at_ms) / 1000)} ago`)));
}

/** @param {Work} work */
function workItem({ title, explanation, amount, part }) {
  return element("li", { "data-key": title },
    element("b", {}, title),
    element("span", { class: "number" }, amount),
    part !== null && bar(part, { role: "progressbar", label: title }),
    element("small", {}, ...withCommands(explanation)));
}

/** @param {Api.Task} task */
function taskItem(task) {
  const kind = task.kind ?? "change";
  const title = `${kind[0].toUpperCase()}${kind.slice(1)} of region ${task.region_id}`;
  const way = [task.from_store_id && `from store ${task.from_store_id}`,
    task.to_store_id && `to store ${task.to_store_id}`].filter(Boolean).join(" ");
  const { done_bytes: done, total_bytes: total } = task;
  return element("li", { "data-key": `${title} ${task.to_store_id}` },
    element("span", {}, title),
    element("span", { class: "number" }, total ? `${bytes(done)} of ${bytes(total)}` : ""),
    total ? bar((done ?? 0) / total, { role: "progressbar", label: title }) : null,
    element("small", {}, joined(way, task.step, task.waits_for && `stalled: waits for ${task.waits_for}`)));
}
