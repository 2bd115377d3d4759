// Shows what the cluster does: repairs, moves and splits, regions without a leader, and events.

import { byId, element, update } from "./dom.js";
import { age, bytes, clock, count, counted, joined } from "./format.js";
import { List } from "./list.js";
import { LEVEL_NAMES, badge, bar, icon, withCommands } from "./marks.js";

const running = new List(byId("running"), { limit: 5 });
const leaderless = new List(byId("leaderless"), { limit: 6 });
const events = new List(byId("events"), { limit: 8, empty: "Nothing has happened yet." });

/** @param {Api.Cluster} cluster */
export function showActivity({ tasks, regions_without_leader: lost, events: allEvents, now_ms: nowMs }) {
  const { repair, balance, done } = tasks;
  const isRepairing = repair.regions > 0 || repair.replicas_left > 0;
  const isMoving = balance.bytes_left > 0 && !balance.is_paused;
  update(byId("progress"),
    progress("Repair", repair.explanation, isRepairing
      ? { done: repair.replicas_done, left: repair.replicas_left, format: count, unit: " replicas" }
      : "Nothing to repair"),
    progress("Balance", balance.explanation, isMoving
      ? { done: balance.bytes_done, left: balance.bytes_left, format: bytes, unit: "" }
      : balance.is_paused ? "Paused" : "Nothing to move"));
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

  events.show(allEvents, (event) =>
    element("li", { "data-key": event.id },
      event.level === "ok" ? icon("note") : icon(event.level, LEVEL_NAMES[event.level]),
      element("p", {}, event.text),
      element("small", { title: clock(event.at_ms) }, `${age((nowMs - event.at_ms) / 1000)} ago`)));
}

/**
 * @param {string} title
 * @param {string} explanation
 * @param {string | {done: number, left: number, format: import("./format.js").Format, unit: string}} work
 *   A text if there is no work.
 */
function progress(title, explanation, work) {
  const isIdle = typeof work === "string";
  return element("li", { "data-key": title },
    element("b", {}, title),
    element("span", { class: "number" },
      isIdle ? work : `${work.format(work.done)} of ${work.format(work.done + work.left)}${work.unit}`),
    !isIdle && bar(work.done / (work.done + work.left), { role: "progressbar", label: title }),
    element("small", {}, ...withCommands(explanation ?? "")));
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
    element("small", {}, joined(way, task.step)));
}
