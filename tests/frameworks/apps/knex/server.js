const knex = require("knex")(require("./knexfile"));
const tables = require("./tables.json");
const { namesColumns } = require("./style.json");

function table(tx, model) {
  const { name, columns, version, timestamp } = tables[model];
  const read = (where, locks) => (locks ? tx(name).forUpdate() : tx(name)).where(where).first(namesColumns ? columns : "*");
  const edited = ({ id, ...row }, values) => ({ ...row, ...values, ...(version && { [version]: row[version] + 1, [timestamp]: knex.fn.now() }) });
  return {
    insert: async (values) => (await tx(name).insert(values).returning("id"))[0].id,
    upsert: async (key, values) => {
      const row = await read({ [key]: values[key] });
      return (await tx(name).insert(row ? edited(row, values) : values).onConflict(key).merge().returning("id"))[0].id;
    },
    read,
    save: (row, values) => tx(name).where({ id: row.id }).update(edited(row, values)),
    delete: (where) => tx(name).where(where).delete(),
  };
}

require("./serve")({ title: "Knex", library: "knex", transaction: (work) => knex.transaction(work), table });
