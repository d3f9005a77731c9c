const { source } = require("./data-source");

function table(manager, model) {
  const repository = manager.getRepository(model);
  return {
    insert: async (values) => (await repository.save(values)).id,
    upsert: async (key, values) => (await repository.upsert(values, [key])).identifiers[0].id,
    read: (where, locks) => repository.findOne({ where, lock: locks ? { mode: "pessimistic_write" } : undefined }),
    save: (row, values) => repository.save(Object.assign(row, values)),
    delete: (where) => repository.delete(where),
  };
}

source.initialize().then(() => require("./serve")({ title: "TypeORM", library: "typeorm", transaction: (work) => source.transaction(work), table }));
