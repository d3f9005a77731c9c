// libpg_query writes every key and bracket of its trees through PostgreSQL's own printf: a fifth of all instructions
// that lint runs. Where it is linked from its archive, the linker sends those calls here (--wrap), and the short ones
// with nothing but %s and %d are written directly. The bytes are the same; all others take the library's way.
#include <array>
#include <charconv>
#include <cstdarg>

namespace {

using Piece = std::array<char, 128>;

// How many bytes it has written; negative: it is too long, or has another conversion.
int write_simple(Piece& piece, const char* format, std::va_list arguments) {
  char* to = piece.data();
  char* const end = to + piece.size();
  for (; *format != '\0'; ++format) {
    if (*format != '%') {
      *to++ = *format;
    } else if (*++format == 'd') {
      to = std::to_chars(to, end, va_arg(arguments, int)).ptr;
    } else {
      const char* text = *format == 's' ? va_arg(arguments, const char*) : nullptr;
      if (text == nullptr) return -1;
      while (*text != '\0' && to != end) *to++ = *text++;
    }
    if (to == end) return -1;
  }
  return static_cast<int>(to - piece.data());
}

}  // namespace

// NOLINTBEGIN: the names and the variadic form are PostgreSQL's (stringinfo.h) and the linker's
extern "C" {

struct StringInfoData;
void appendBinaryStringInfo(StringInfoData* to, const char* data, int size);
int appendStringInfoVA(StringInfoData* to, const char* format, std::va_list arguments);  // 0, or the room it needs
void enlargeStringInfo(StringInfoData* to, int needed);

void __wrap_appendStringInfo(StringInfoData* to, const char* format, ...) {
  Piece piece;
  std::va_list arguments;
  va_start(arguments, format);
  const int size = write_simple(piece, format, arguments);
  va_end(arguments);
  if (size >= 0) return appendBinaryStringInfo(to, piece.data(), size);
  while (true) {
    va_start(arguments, format);
    const int needed = appendStringInfoVA(to, format, arguments);
    va_end(arguments);
    if (needed == 0) return;
    enlargeStringInfo(to, needed);
  }
}
}
// NOLINTEND
