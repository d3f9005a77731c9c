// node prisma_diff.mjs FROM TO URL: prints the SQL between two schema files, as `prisma migrate diff --script` does.
// NODE_PATH names the installed packages. The CLI downloads its engine from Prisma's servers, so this loads the WebAssembly build.
import fs from "node:fs";
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const { PrismaPg } = require("@prisma/adapter-pg");
const { bindMigrationAwareSqlAdapterFactory } = require("@prisma/driver-adapter-utils");

const bindings = require.resolve("@prisma/schema-engine-wasm/schema_engine_bg");
const runtime = await import(bindings);
const { instance } = await WebAssembly.instantiate(fs.readFileSync(bindings.replace(/js$/, "wasm")), { "./schema_engine_bg.js": runtime });
runtime.__wbg_set_wasm(instance.exports);
instance.exports.__wbindgen_start();

const [from, to, connectionString] = process.argv.slice(2);
const datamodel = (path) => ({ tag: "schemaDatamodel", files: [{ path, content: fs.readFileSync(path, "utf8") }] });
const filters = { externalTables: [], externalEnums: [] };

const adapter = bindMigrationAwareSqlAdapterFactory(new PrismaPg({ connectionString }));
const engine = await runtime.SchemaEngine.new({ datamodels: undefined }, () => {}, adapter);
const { stdout } = await engine.diff({ from: datamodel(from), to: datamodel(to), script: true, exitCode: null, filters });
fs.writeSync(1, stdout);
process.exit(0);
