const { PrismaPg } = require("@prisma/adapter-pg");
const { PrismaClient } = require("./client");

const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: process.env.DATABASE_URL }), errorFormat: "minimal" });
const patience = { maxWait: 60_000, timeout: 60_000 }; // for a busy test machine

function table(tx, model) {
  const rows = tx[model.toLowerCase()];
  return {
    insert: async (data) => (await rows.create({ data })).id,
    read: (where) => rows.findFirst({ where }),
    upsert: async (key, data) => (await rows.upsert({ where: { [key]: data[key] }, create: data, update: data })).id,
    save: (row, data) => rows.update({ where: { id: row.id }, data: "lock_version" in row ? { ...data, lock_version: { increment: 1 } } : data }),
    delete: (where) => rows.delete({ where }),
  };
}

require("./serve")({ title: "Prisma", library: "@prisma/client", transaction: (work) => prisma.$transaction(work, patience), table });
