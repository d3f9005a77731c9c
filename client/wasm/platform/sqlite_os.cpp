// SQLite's interface to the operating system. The program opens only databases in memory, so it has no files.
#include <sqlite3.h>

#include <algorithm>
#include <chrono>

namespace syzygy::wasm {
namespace {

int refuse_open(sqlite3_vfs*, const char*, sqlite3_file* file, int, int*) {
  file->pMethods = nullptr;
  return SQLITE_CANTOPEN;
}

// Seeds random(). No result depends on the values of rows.
int constant_seed(sqlite3_vfs*, int size, char* bytes) {
  std::fill_n(bytes, size, 0);
  return size;
}

int julian_milliseconds(sqlite3_vfs*, sqlite3_int64* now) {
  constexpr sqlite3_int64 kUnixEpoch = 210'866'760'000'000;
  *now = kUnixEpoch + std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  return SQLITE_OK;
}

}  // namespace

extern "C" int sqlite3_os_init() {
  static sqlite3_vfs vfs{};
  vfs.iVersion = 2;
  vfs.szOsFile = sizeof(sqlite3_file);
  vfs.mxPathname = 512;
  vfs.zName = "none";
  vfs.xOpen = refuse_open;
  vfs.xRandomness = constant_seed;
  vfs.xCurrentTimeInt64 = julian_milliseconds;
  return sqlite3_vfs_register(&vfs, 1);
}

extern "C" int sqlite3_os_end() { return SQLITE_OK; }

}  // namespace syzygy::wasm
