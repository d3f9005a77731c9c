const { and, eq } = require("drizzle-orm");
const { drizzle } = require("drizzle-orm/node-postgres");
const schema = require("./schema");

const db = drizzle(process.env.DATABASE_URL);

function table(tx, model) {
  const rows = schema[model];
  const matching = (where) => and(...Object.entries(where).map(([name, value]) => eq(rows[name], value)));
  return {
    insert: async (values) => (await tx.insert(rows).values(values).returning())[0].id,
    read: async (where) => (await tx.select().from(rows).where(matching(where)))[0],
    upsert: async (key, set) => (await tx.insert(rows).values(set).onConflictDoUpdate({ target: rows[key], set }).returning())[0].id,
    save: (row, values) =>
      tx.update(rows).set(rows.lock_version ? { ...values, lock_version: row.lock_version + 1 } : values).where(eq(rows.id, row.id)),
    delete: async (where) => (await tx.delete(rows).where(matching(where))).rowCount,
  };
}

require("./serve")({ title: "Drizzle", library: "drizzle-orm", transaction: (work) => db.transaction(work), table });
