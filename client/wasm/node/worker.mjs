// Runs the module, on the thread that syzygy.mjs starts.
import { parentPort, workerData } from "node:worker_threads";

import { createOperations } from "./operations.mjs";

const SIZE_BYTES = 4;

function pack(fields) {
  return Buffer.concat(
    fields.flatMap((field) => {
      const bytes = Buffer.isBuffer(field) ? field : Buffer.from(String(field));
      const size = Buffer.alloc(SIZE_BYTES);
      size.writeUInt32LE(bytes.length);
      return [size, bytes];
    }),
  );
}

function unpack(message) {
  const fields = [];
  for (let start = 0; start < message.length; ) {
    const end = start + SIZE_BYTES + message.readUInt32LE(start);
    fields.push(message.subarray(start + SIZE_BYTES, end));
    start = end;
  }
  return fields;
}

let exitCode;
const operations = createOperations({
  words: workerData.words,
  terminals: workerData.terminals,
  show: (fd, bytes) => void parentPort.postMessage({ fd, bytes: Uint8Array.from(bytes) }),
  exit: (code) => void (exitCode = code),
});

function answer([name, ...fields]) {
  try {
    return ["", ...(operations[name](...fields) ?? [])];
  } catch (error) {
    if (error.syscall === undefined) throw error;
    return [error.code];
  }
}

// An address above 2 GB arrives as a negative number.
const memoryAt = (address, size) => Buffer.from(instance.exports.memory.buffer, address >>> 0, size);

let reply;
const instance = new WebAssembly.Instance(workerData.module, {
  syzygy: {
    call(request, size) {
      reply = pack(answer(unpack(memoryAt(request, size))));
      return reply.length;
    },
    reply: (buffer) => reply.copy(memoryAt(buffer, reply.length)),
  },
});

try {
  instance.exports._start();
} catch (error) {
  if (exitCode === undefined) throw error; // otherwise it is the trap that follows `exit`
}
process.exit(exitCode);
