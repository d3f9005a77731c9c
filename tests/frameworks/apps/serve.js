// Serves the requests that tests/frameworks/README.md describes, for the applications on Node.js.
const readline = require("node:readline");

const reply = (message) => console.log(JSON.stringify(message, (_, value) => (typeof value === "bigint" ? Number(value) : value)));

const loaded = new Map();

// `table` has the methods insert and upsert (which return the ID), read, save and delete.
async function perform(table, { action, model, key, values, locks }, id) {
  const where = id === undefined ? {} : { [key]: Number(id) };
  if (action === "read" || action === "delete") return (await table[action](where)) ?? null;
  if (action === "upsert") return table.upsert(key, values);
  if (action === "load") return loaded.set(model + id, await table.read(where)).size;
  const row = action === "update" && (loaded.get(model + id) ?? (await table.read(where, locks)));
  if (!row) return table.insert({ ...where, ...values });
  loaded.delete(model + id);
  await table.save(row, values);
  return id;
}

module.exports = async function serve({ title, library, transaction, table }) {
  reply({ version: `${title} ${require(`./node_modules/${library}/package.json`).version}` });
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const results = [];
    try {
      await transaction(async (tx) => {
        for (const step of JSON.parse(line)) results.push(await perform(table(tx, step.model), step, step.id ?? results[0]));
      });
      reply({ results });
    } catch (error) {
      reply({ error: String(error.cause?.message ?? error) });
    }
  }
  process.exit(0);
};
