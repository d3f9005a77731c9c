const { PrismaPg } = require("@prisma/adapter-pg");
const { PrismaClient } = require("./client");

const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: process.env.DATABASE_URL }), errorFormat: "minimal" });
const patience = { maxWait: 60_000, timeout: 60_000 }; // for a busy test machine

function table(tx, model) {
  const rows = tx[model.toLowerCase()];
  return {
    insert: async (data) => (await rows.create({ data })).id,
    read: (where) => rows.findFirst({ where }),
    update: async (where, data) => (where.id ? rows.update({ where, data }) : (await rows.updateMany({ where, data })).count),
    delete: (where) => rows.delete({ where }),
  };
}

require("./serve")({ title: "Prisma", library: "@prisma/client", transaction: (work) => prisma.$transaction(work, patience), table });
