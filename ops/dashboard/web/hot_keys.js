// The lists of the most written and the most read keys.

import { byId, element } from "./dom.js";
import { joined, rate } from "./format.js";
import { List } from "./list.js";
import { bar, keyLine } from "./marks.js";

const written = new List(byId("most-written"), { limit: 4, empty: "No key is written often." });
const read = new List(byId("most-read"), { limit: 4, empty: "No key is read often." });

/** @param {Api.HotKeys} hot */
export function showHotKeys(hot) {
  showList(written, hot.most_written, (key) => key.writes_per_second);
  showList(read, hot.most_read, (key) => key.reads_per_second);
}

/**
 * @param {List} list
 * @param {Api.HotKey[]} all
 * @param {(key: Api.HotKey) => number} rateOf
 */
function showList(list, all, rateOf) {
  const keys = all.filter((key) => Math.round(rateOf(key)) > 0);
  const highest = Math.max(...keys.map(rateOf));
  list.show(keys, (key) => {
    const place = joined(key.redis_database && `db ${key.redis_database}`,
      key.region_id && `region ${key.region_id}`, key.store_id && `store ${key.store_id}`);
    return element("li", { "data-key": `${key.redis_database} ${key.key}` },
      // The elements of a large collection are stored without its name.
      key.redis_slot === undefined
        ? keyLine(key.key)
        : element("span", { title: key.key }, `A collection in slot ${key.redis_slot}`),
      element("span", { class: "number" }, `${rate(Math.round(rateOf(key)))}/s`),
      bar(rateOf(key) / highest),
      element("small", {}, place));
  });
}
