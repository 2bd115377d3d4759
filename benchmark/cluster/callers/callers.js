// Prints the puts and gets a second of 64 callers. Arguments: nokv|etcd ADDRESS SECONDS
const [system, address, seconds] = process.argv.slice(2);
const value = Buffer.alloc(100);

async function rate(call, ms) {
  const began = performance.now();
  let calls = 0;
  await Promise.all(Array.from({ length: 64 }, async () => {
    for (; performance.now() < began + ms; calls++) {
      await call("user" + String(Math.floor(Math.random() * 3000)).padStart(20, "0"));
    }
  }));
  return (1000 * calls) / (performance.now() - began);
}

async function main() {
  const isEtcd = system === "etcd";
  const db = isEtcd ? new (require("etcd3").Etcd3)({ hosts: address }) : await require("nokv").connect(address);
  const calls = isEtcd
    ? [(key) => db.put(key).value(value).exec(), (key) => db.get(key).buffer()]
    : [(key) => db.put(key, value), (key) => db.get(key)];
  for (const call of calls) {
    await rate(call, seconds * 500);
    console.log(String(await rate(call, seconds * 1000)));
  }
  db.close();
}

main();
