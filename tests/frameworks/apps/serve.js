// Serves the requests that tests/frameworks/README.md describes, for the applications on Node.js.
const readline = require("node:readline");

const reply = (message) => console.log(JSON.stringify(message, (_, value) => (typeof value === "bigint" ? Number(value) : value)));

// `table` has the methods insert (which returns the ID), read, update (which returns whether the row exists) and delete.
async function perform(table, { action, key, values }, id) {
  const where = id === undefined ? {} : { [key]: Number(id) };
  if (action === "read" || action === "delete") return (await table[action](where)) ?? null;
  if (action === "update" && (await table.update(where, values))) return id;
  return table.insert({ ...where, ...values });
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
