const { DataSource, EntitySchema } = require("typeorm");

exports.source = new DataSource({
  type: "postgres",
  url: process.env.DATABASE_URL,
  entities: require("./entities.json").map((entity) => new EntitySchema(entity)),
  migrations: ["migrations/*.js"],
});
