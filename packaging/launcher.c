// launcher.c - bin/syzygy and bin/syzygyd of every package: starts the program with the C library that was packed with
// it.
//
// An ELF program names its loader by an absolute path, and the loader brings the machine's C library, which may be
// older than ours, musl, or not there at all. This file is linked with nothing, so it runs on any kernel; it finds
// ../libexec/FOLDER relative to its own resolved path, and executes the loader there with the program and its library
// directory as arguments. It costs 0.1 ms.
//
// Built with the strings PROGRAM and FOLDER, and with KERNEL, KERNEL_MAJOR and KERNEL_MINOR: the oldest kernel that the
// packed C library runs on.

typedef unsigned long size;

enum { kPathMax = 4096, kArgumentsMax = 32768 };

#if defined(__x86_64__)
enum { kWrite = 1, kExecve = 59, kExit = 60, kUname = 63, kReadlinkat = 267 };
static long call(long number, long a, long b, long c, long d) {
  long result;
  register long r10 __asm__("r10") = d;
  __asm__ volatile("syscall" : "=a"(result) : "a"(number), "D"(a), "S"(b), "d"(c), "r"(r10) : "rcx", "r11", "memory");
  return result;
}
__asm__(".globl _start\n_start:\n  mov %rsp, %rdi\n  and $-16, %rsp\n  call begin\n");
#elif defined(__aarch64__)
enum { kWrite = 64, kExecve = 221, kExit = 93, kUname = 160, kReadlinkat = 78 };
static long call(long number, long a, long b, long c, long d) {
  register long x8 __asm__("x8") = number;
  register long x0 __asm__("x0") = a;
  register long x1 __asm__("x1") = b;
  register long x2 __asm__("x2") = c;
  register long x3 __asm__("x3") = d;
  __asm__ volatile("svc 0" : "+r"(x0) : "r"(x8), "r"(x1), "r"(x2), "r"(x3) : "memory");
  return x0;
}
__asm__(".globl _start\n_start:\n  mov x0, sp\n  bl begin\n");
#else
#error "packaging/launcher.c knows x86-64 and arm64"
#endif

enum { kCurrentDirectory = -100, kAuxiliaryExecutable = 31, kNotFound = -2, kCannotRun = 126 };

static size length(const char* text) {
  size n = 0;
  while (text[n] != 0) ++n;
  return n;
}

static void say(const char* text) { call(kWrite, 2, (long)text, (long)length(text), 0); }

__attribute__((noreturn)) static void give_up(const char* what, const char* subject, const char* then) {
  say(PROGRAM ": ");
  say(what);
  say(subject);
  say(then);
  say("\n");
  for (;;) call(kExit, kCannotRun, 0, 0, 0);
}

static int kernel_is_too_old(const char* release) {
  int numbers[2] = {0, 0};
  for (int i = 0; i < 2; ++i) {
    while (*release >= '0' && *release <= '9') numbers[i] = numbers[i] * 10 + (*release++ - '0');
    if (*release == '.') ++release;
  }
  return numbers[0] < KERNEL_MAJOR || (numbers[0] == KERNEL_MAJOR && numbers[1] < KERNEL_MINOR);
}

// Puts `tail` behind the first `at` characters.
static void join(char* path, size at, const char* tail) {
  const size more = length(tail);
  if (at + more >= kPathMax)
    give_up("the installation path is too long: ", path, "; install in a directory with a shorter path");
  for (size i = 0; i <= more; ++i) path[at + i] = tail[i];
}

static char here[kPathMax], loader[kPathMax], libraries[kPathMax], program[kPathMax];
static char* arguments[kArgumentsMax];

__attribute__((noreturn, used)) void begin(long* stack) {
  const long count = stack[0];
  char** given = (char**)(stack + 1);
  char** variables = given + count + 1;

  static char machine[6][65];
  if (call(kUname, (long)machine, 0, 0, 0) == 0 && kernel_is_too_old(machine[2])) {
    give_up("requires Linux " KERNEL " or newer, but this host runs ", machine[2], "; upgrade the kernel");
  }

  long variable_count = 0;
  while (variables[variable_count] != 0) ++variable_count;

  // Where this program is: /proc says it with links resolved; without /proc the kernel has left the path that was
  // started.
  long at = call(kReadlinkat, kCurrentDirectory, (long)"/proc/self/exe", (long)here, kPathMax - 1);
  if (at <= 0) {
    const long* auxiliary = (const long*)(variables + variable_count + 1);
    while (auxiliary[0] != 0 && auxiliary[0] != kAuxiliaryExecutable) auxiliary += 2;
    if (auxiliary[0] == 0) give_up("cannot determine the path of this program; mount /proc", "", "");
    join(here, 0, (const char*)auxiliary[1]);
    at = (long)length(here);
  }
  while (at > 0 && here[at - 1] != '/') --at;  // "/usr/local/bin/", or nothing: the current directory
  join(here, (size)at, "../libexec/" FOLDER);
  const size end = length(here);
  join(libraries, 0, here);
  join(loader, 0, here);
  join(loader, end, "/start/" PROGRAM);  // the loader under the program's name, which ps and top then show
  join(program, 0, here);
  join(program, end, "/" PROGRAM);

  if (count + 8 > kArgumentsMax) give_up("too many arguments; pass fewer", "", "");
  long n = 0;
  arguments[n++] = count > 0 ? given[0] : (char*)PROGRAM;
  arguments[n++] = (char*)"--inhibit-cache";
  arguments[n++] = (char*)"--library-path";
  arguments[n++] = libraries;
  arguments[n++] = (char*)"--argv0";
  arguments[n++] = arguments[0];
  arguments[n++] = program;
  for (long i = 1; i < count; ++i) arguments[n++] = given[i];

  const long error = call(kExecve, (long)loader, (long)arguments, (long)variables, 0);
  if (error == kNotFound)
    give_up(loader, " does not exist; ", "keep the archive's bin and libexec in the same directory");
  give_up("cannot execute ", loader, "; check its permissions, and that the file system is not mounted noexec");
}
