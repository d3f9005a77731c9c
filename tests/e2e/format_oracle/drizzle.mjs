// node drizzle.mjs DIRECTORY URL: runs Drizzle's migrator. NODE_PATH names the installed packages.
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const { drizzle } = require("drizzle-orm/node-postgres");
const { migrate } = require("drizzle-orm/node-postgres/migrator");

const [migrationsFolder, url] = process.argv.slice(2);
const database = drizzle(url);
await migrate(database, { migrationsFolder });
await database.$client.end();
