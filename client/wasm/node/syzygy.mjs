#!/usr/bin/env node
// The command `syzygy` of the npm package. The module runs in a worker, because only a worker can have a stack as large as the parser needs.
import { readFileSync } from "node:fs";
import { isatty } from "node:tty";
import { Worker } from "node:worker_threads";

const STACK_MEGABYTES = 250;
const EXIT_CRASHED = 134; // as after SIGABRT

// Windows would otherwise prefer a git.exe in the repository to the one on PATH.
if (process.platform === "win32") process.env.NoDefaultCurrentDirectoryInExePath = "1";

const worker = new Worker(new URL("worker.mjs", import.meta.url), {
  workerData: {
    module: new WebAssembly.Module(readFileSync(new URL("syzygy.wasm", import.meta.url))),
    words: process.argv.slice(2),
    terminals: [0, 1, 2].map(isatty),
  },
  resourceLimits: { stackSizeMb: STACK_MEGABYTES },
  stdout: true, // not forwarded, because it writes to the descriptors itself
  stderr: true,
});

// Only these streams can show UTF-8 on a Windows console.
worker.on("message", ({ fd, bytes }) => (fd === 1 ? process.stdout : process.stderr).write(bytes));
worker.on("exit", (code) => (process.exitCode ??= code));
worker.on("error", (error) => {
  process.stderr.write(`syzygy: internal error (${error.message}). Please report this message and the command as a bug.\n`);
  process.exitCode = EXIT_CRASHED;
});
