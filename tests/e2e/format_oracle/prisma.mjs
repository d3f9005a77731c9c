// node prisma.mjs DIRECTORY URL: runs Prisma's schema engine as `prisma migrate deploy` does. NODE_PATH names the installed packages.
//
// The CLI downloads its engine from Prisma's servers, so this loads the engine's WebAssembly build. The CLI's own part is to list
// the folders, which it sorts with localeCompare().
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

const require = createRequire(import.meta.url);
const { PrismaPg } = require("@prisma/adapter-pg");
const { bindMigrationAwareSqlAdapterFactory } = require("@prisma/driver-adapter-utils");

const bindings = require.resolve("@prisma/schema-engine-wasm/schema_engine_bg");
const runtime = await import(bindings);
const { instance } = await WebAssembly.instantiate(fs.readFileSync(bindings.replace(/js$/, "wasm")), { "./schema_engine_bg.js": runtime });
runtime.__wbg_set_wasm(instance.exports);
instance.exports.__wbindgen_start();

const [baseDir, connectionString] = process.argv.slice(2);
const read = (...names) => fs.readFileSync(path.join(baseDir, ...names), "utf8");
const migrationDirectories = fs
  .readdirSync(baseDir, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => ({ path: name, migrationFile: { path: "migration.sql", content: { tag: "ok", value: read(name, "migration.sql") } } }))
  .sort((a, b) => a.path.localeCompare(b.path));
const lockfile = { path: "migration_lock.toml", content: read("migration_lock.toml") };
const input = {
  migrationsList: { baseDir, lockfile, shadowDbInitScript: "", migrationDirectories },
  filters: { externalTables: [], externalEnums: [] },
};

const adapter = bindMigrationAwareSqlAdapterFactory(new PrismaPg({ connectionString }));
const engine = await runtime.SchemaEngine.new({ datamodels: undefined }, () => {}, adapter);
await engine.applyMigrations(input);
const { editedMigrationNames } = await engine.diagnoseMigrationHistory({ ...input, optInToShadowDatabase: false });
if (editedMigrationNames.length > 0) throw new Error(`wrong checksums: ${editedMigrationNames}`);
process.exit(0);
