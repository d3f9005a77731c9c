// Converts between the system's paths and the program's, which has POSIX rules. README.md describes the mapping.
// paths.py is the same for Python, and tests/wasm/paths.json has the examples of both.

// A path that a user typed on Windows, with slashes.
export function fromWindows(path) {
  const slashed = path.replaceAll("\\", "/").replace(/^\/\/\?\/UNC\//i, "//").replace(/^\/\/\?\//, "");
  return slashed.replace(/^\/\/(?=[^/])/, "/UNC:/");
}

// A resolved path of Windows, as one that the program takes for absolute.
export function absoluteFromWindows(path) {
  const slashed = fromWindows(path).replace(/\/$/, "");
  return slashed.startsWith("/") ? slashed : `/${slashed}`;
}

// The program may have appended a path with a drive to another path. No name on Windows contains a colon, so the last drive starts the path.
export function toWindows(path) {
  const names = path.split("/");
  const start = names.findLastIndex((name) => /^([A-Za-z]|UNC):$/.test(name));
  if (start < 0) return path;
  return `${names[start] === "UNC:" ? "/" : names[start]}/${names.slice(start + 1).join("/")}`;
}

const folded = (name) => name.normalize("NFC").toLowerCase();

// The path with its names as they are stored, where the file system has accepted another spelling. namesIn() returns [] after an error.
export function asStored(path, exists, namesIn) {
  const names = path.split("/");
  for (const [index, name] of names.entries()) {
    if (["", ".", ".."].includes(name) || name.endsWith(":")) continue;
    const directory = names.slice(0, index).map((parent) => `${parent}/`).join("");
    const stored = namesIn(directory || ".");
    if (stored.includes(name) || !exists(directory + name)) continue;
    names[index] = stored.find((other) => folded(other) === folded(name)) ?? name;
  }
  return names.join("/");
}
