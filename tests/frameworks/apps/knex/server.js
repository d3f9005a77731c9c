const knex = require("knex")(require("./knexfile"));
const tables = require("./tables.json");

require("./serve")({
  title: "Knex",
  library: "knex",
  transaction: (work) => knex.transaction(work),
  table: (tx, model) => ({
    insert: async (values) => (await tx(tables[model]).insert(values).returning("id"))[0].id,
    read: (where) => tx(tables[model]).where(where).first(),
    update: (where, values) => tx(tables[model]).where(where).update(values),
    delete: (where) => tx(tables[model]).where(where).delete(),
  }),
});
