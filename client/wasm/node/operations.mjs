// What the module asks of its host. README.md describes each operation. Arguments are Buffers, and a system error is thrown.
import { createRequire } from "node:module";

import { absoluteFromWindows, asStored, fromWindows, toWindows } from "./paths.mjs";

// An import would also load all that these modules offer lazily.
const require = createRequire(import.meta.url);
const { spawnSync } = require("node:child_process");
const { createHash } = require("node:crypto");
const fs = require("node:fs");
const os = require("node:os");

const WINDOWS = process.platform === "win32";
const READ_BYTES_MAX = 1 << 20;
const RETRY_MILLISECONDS = 5;
const RENAME_MILLISECONDS_MAX = 5000;

// Elsewhere a path stays bytes, which need not be UTF-8.
const systemPath = (path) => (WINDOWS ? toWindows(String(path)) : path);

const statusFields = ({ mode, size, dev, ino }) => [mode, size, BigInt.asUintN(64, dev), BigInt.asUintN(64, ino)];

const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MILLISECONDS);

// Another process may have made a shared pipe or terminal non-blocking.
function blocking(transfer) {
  for (;;) {
    try {
      return transfer();
    } catch (error) {
      if (error.code === "EOF") return 0; // of a pipe on Windows
      if (error.code !== "EAGAIN") throw error;
      pause();
    }
  }
}

// Windows refuses while a virus scanner has a new file open.
function rename(from, to) {
  const deadline = Date.now() + RENAME_MILLISECONDS_MAX;
  for (;;) {
    try {
      return fs.renameSync(from, to);
    } catch (error) {
      if (!WINDOWS || !["EPERM", "EACCES", "EBUSY"].includes(error.code) || Date.now() >= deadline) throw error;
      pause();
    }
  }
}

function namesIn(directory) {
  try {
    return fs.readdirSync(systemPath(directory));
  } catch {
    return [];
  }
}

// `terminals[fd]` says whether that standard stream is a terminal, and `show(fd, bytes)` writes to one.
export function createOperations({ words, terminals, show, exit }) {
  const hashes = new Map();
  return {
    arguments: () => ["syzygy", ...words],
    environment: () => Object.entries(process.env).map(([name, value]) => `${name}=${value}`),
    time: () => [BigInt(Date.now()) * 1_000_000n],
    monotonic_time: () => [process.hrtime.bigint()],
    exit: (code) => exit(Number(code)),

    typed_path(typed) {
      const path = WINDOWS ? fromWindows(String(typed)) : String(typed);
      return [asStored(path, (one) => fs.existsSync(systemPath(one)), namesIn)];
    },
    realpath(path) {
      const real = fs.realpathSync.native(systemPath(path), "buffer");
      return [WINDOWS ? absoluteFromWindows(String(real)) : real];
    },
    stat: (path) => statusFields(fs.statSync(systemPath(path), { bigint: true })),
    lstat: (path) => statusFields(fs.lstatSync(systemPath(path), { bigint: true })),
    list: (path) => fs.readdirSync(systemPath(path), "buffer"),
    mkdir: (path) => fs.mkdirSync(systemPath(path)),
    rmdir: (path) => fs.rmdirSync(systemPath(path)),
    unlink: (path) => fs.unlinkSync(systemPath(path)),
    rename: (from, to) => rename(systemPath(from), systemPath(to)),
    sync_directory(path) {
      if (WINDOWS) return;
      const fd = fs.openSync(path, "r");
      try {
        fs.fsyncSync(fd);
      } finally {
        fs.closeSync(fd);
      }
    },

    open: (path, mode, ...flags) => [fs.openSync(systemPath(path), flags.reduce((all, flag) => all | fs.constants[flag], 0), Number(mode))],
    close: (fd) => fs.closeSync(Number(fd)),
    fstat: (fd) => statusFields(fs.fstatSync(Number(fd), { bigint: true })),
    sync: (fd) => fs.fsyncSync(Number(fd)),
    is_terminal: (fd) => [Number(terminals[fd])],
    read(fd, size) {
      const buffer = Buffer.allocUnsafe(Math.min(Number(size), READ_BYTES_MAX));
      const bytes = buffer.subarray(0, blocking(() => fs.readSync(Number(fd), buffer)));
      return [terminals[fd] ? Buffer.from(bytes.toString("latin1").replaceAll("\r\n", "\n"), "latin1") : bytes];
    },
    write(fd, bytes) {
      if (terminals[fd]) return show(Number(fd), bytes);
      for (let done = 0; done < bytes.length; ) done += blocking(() => fs.writeSync(Number(fd), bytes, done));
    },

    hash: (algorithm, bytes) => [createHash(String(algorithm)).update(bytes).digest()],
    start_hash: (key, algorithm) => void hashes.set(String(key), createHash(String(algorithm))),
    extend_hash: (key, bytes) => [hashes.get(String(key)).update(bytes).copy().digest()],
    end_hash: (key) => void hashes.delete(String(key)),

    run(...command) {
      const [program, ...rest] = command.map((word) => String(systemPath(word)));
      const { error, signal, status, stdout } = spawnSync(program, rest, { stdio: ["ignore", "pipe", "ignore"], maxBuffer: Infinity });
      if (error) throw error;
      return signal ? ["signalled", os.constants.signals[signal], stdout] : ["exited", status, stdout];
    },
  };
}
