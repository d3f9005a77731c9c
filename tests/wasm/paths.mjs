// Prints what the Node host makes of the examples in paths.json, for tests/e2e/tooling/test_wasm_paths.py.
import { readFileSync } from "node:fs";
import { posix } from "node:path";

import { absoluteFromWindows, asStored, fromWindows, toWindows } from "../../client/wasm/node/paths.mjs";

const { stored, ...examples } = JSON.parse(readFileSync(new URL("paths.json", import.meta.url), "utf8"));

function onDisk(fold) {
  const key = (path) => fold(posix.normalize(path).replace(/\/$/, ""));
  const entries = stored.flatMap((path) => path.split("/").map((_, index, names) => names.slice(0, index + 1).join("/")));
  const exists = (path) => entries.some((entry) => key(entry) === key(path));
  const namesIn = (directory) => entries.filter((entry) => key(posix.dirname(entry)) === key(directory)).map((entry) => posix.basename(entry));
  return (path) => asStored(path, exists, namesIn);
}

const functions = {
  from_windows: fromWindows,
  absolute_from_windows: absoluteFromWindows,
  to_windows: toWindows,
  as_stored_where_case_is_ignored: onDisk((path) => path.normalize("NFC").toLowerCase()),
  as_stored_where_case_matters: onDisk((path) => path),
};
const results = Object.entries(examples).map(([name, pairs]) => [name, pairs.map(([given]) => [given, functions[name](given)])]);
console.log(JSON.stringify(Object.fromEntries(results)));
