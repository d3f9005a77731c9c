const { source } = require("./data-source");

function table(manager, model) {
  const repository = manager.getRepository(model);
  return {
    insert: async (values) => (await repository.save(values)).id,
    read: (where) => repository.findOneBy(where),
    update: async (where, values) => {
      const row = await repository.findOneBy(where);
      return row && repository.save({ id: row.id, ...values });
    },
    delete: (where) => repository.delete(where),
  };
}

source.initialize().then(() => require("./serve")({ title: "TypeORM", library: "typeorm", transaction: (work) => source.transaction(work), table }));
