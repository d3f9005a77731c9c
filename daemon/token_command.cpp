#include "daemon/token_command.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <optional>
#include <sstream>
#include <system_error>
#include <vector>

#include "access/credentials.h"
#include "base/name.h"
#include "base/shell.h"
#include "base/text_decoding.h"
#include "daemon/config.h"
#include "daemon/file_update.h"

namespace syzygy::daemon {
namespace {

int refuse(const std::string& why) {
  fmt::print(stderr, "syzygyd: {}\n", why);
  return kExitUsage;
}

// A line of the file and its parsed entry. Comments and unnamed tokens have no entry.
struct FileLine {
  std::string text;
  std::optional<access::Entry> entry;
};

Result<std::vector<FileLine>> lines_in(const std::string& path) {
  std::vector<FileLine> lines;
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0 && errno == ENOENT) return lines;
  std::ifstream in(path, std::ios::binary);
  std::ostringstream bytes;
  if (!in || !(bytes << in.rdbuf())) {
    if (in && about.st_size == 0) return lines;
    return failure(ErrorCode::kInvalidArgument, "TOKEN_FILE",
                   fmt::format("Cannot read the token file {}: {}. Check the path and its permissions.",
                               ascii_excerpt(path, 200), std::system_category().message(errno)));
  }
  const auto text = decode_text(bytes.str());
  if (!text) {
    return failure(ErrorCode::kInvalidArgument, "TOKEN_FILE",
                   fmt::format("The token file {} {}. Check that --token-file names the right file.",
                               ascii_excerpt(path, 200), text.error()));
  }
  std::istringstream rest(*text);
  for (std::string line; std::getline(rest, line);) {
    FileLine& one = lines.emplace_back(FileLine{line, std::nullopt});
    if (access::kind_of_line(access::trimmed_line(line)) != access::LineKind::kEntry) continue;
    if (auto entry = access::read_entry(access::trimmed_line(line))) one.entry = *std::move(entry);
  }
  return lines;
}

bool bears(const FileLine& line, const std::string& name) { return line.entry && line.entry->identity->name == name; }
bool is_token_of(const FileLine& line, const std::string& name) {
  return bears(line, name) && !line.entry->by_certificate();
}

std::string joined(const std::vector<FileLine>& lines) {
  std::string text;
  for (const FileLine& line : lines) text += line.text + "\n";
  return text;
}

void print_warnings(const TokenCommand& command, const access::TokenFile& file) {
  for (const std::string& text : file.warnings) {
    fmt::print(stderr, "syzygyd: warning: {}: {}.\n", ascii_excerpt(command.file, 200), text);
  }
}

int add(const TokenCommand& command, std::vector<FileLine> lines, FileUpdate& update) {
  if (auto ok = check_name("identity", command.name); !ok) return refuse(ok.error().message + ".");
  if (command.name.starts_with('#'))
    return refuse("A name cannot begin with #, which starts a comment in the file. Choose another name.");
  const auto before = std::ranges::find_if(lines, [&](const FileLine& l) { return bears(l, command.name); });
  const auto kept = [&](const std::string& given, const std::string& had) { return given.empty() ? had : given; };
  std::string role, targets;
  if (before != lines.end()) {
    role = access::to_string(before->entry->identity->role);
    targets = before->entry->identity->listed_targets();
  }
  role = kept(command.role, role);
  targets = kept(command.targets, targets);
  if (role.empty() || targets.empty()) {
    return refuse(
        fmt::format("{} is not in {} yet: specify {}, for example --role party --targets 'orders-*' (all: '*').",
                    ascii_excerpt(command.name), ascii_excerpt(command.file, 200),
                    role.empty() && targets.empty() ? "--role and --targets"
                    : role.empty()                  ? "--role"
                                                    : "--targets"));
  }
  const auto tokens = static_cast<std::size_t>(
      std::ranges::count_if(lines, [&](const FileLine& l) { return is_token_of(l, command.name); }));
  if (command.certificate.empty() && tokens >= access::kTokensOfOneName) {
    return refuse(
        fmt::format("{} already has two valid tokens. Remove the older one first: syzygyd token "
                    "remove {} --older --token-file {}",
                    ascii_excerpt(command.name), for_shell(command.name), for_shell(command.file)));
  }
  const std::string token = command.certificate.empty() ? access::make_token() : "";
  const std::string proof = token.empty() ? "cert:" + command.certificate : access::proof_of(token);
  const std::string line = fmt::format("{} {} {} {}", command.name, role, targets, proof);
  const auto entry = access::read_entry(line);
  if (!entry || entry->identity->name != command.name || access::to_line(*entry) != line ||
      line.find_first_of("\r\n") != std::string::npos) {
    return refuse(
        "Names must not contain spaces, and --targets must be comma-separated patterns without spaces (* matches any "
        "text).");
  }
  lines.push_back({line, *entry});
  const auto whole = access::read_token_file(joined(lines));
  if (!whole) {
    return refuse(
        fmt::format("Nothing was added, because {} would be invalid: {}. Correct the file or the arguments, then rerun "
                    "the command.",
                    ascii_excerpt(command.file, 200), whole.error().message));
  }
  if (auto ok = update.commit(joined(lines)); !ok) return refuse(ok.error().message);
  print_warnings(command, *whole);
  if (!token.empty()) fmt::print("{}\n", token);
  fmt::print(stderr, "Added {} (role {}, targets {}) {} {}.\n", escape_controls(command.name), role,
             escape_controls(targets),
             token.empty() ? "with its certificate name to" : "with a token that is shown only once; its hash is in",
             escape_controls(command.file));
  return 0;
}

int remove(const TokenCommand& command, std::vector<FileLine> lines, FileUpdate& update) {
  const std::size_t before = lines.size();
  if (command.older) {
    const auto of_it = [&](const FileLine& l) { return is_token_of(l, command.name); };
    if (std::ranges::count_if(lines, of_it) < 2) {
      return refuse(fmt::format(
          "Cannot use --older: {} does not have two tokens in {}. Omit --older to remove the name and its token.",
          ascii_excerpt(command.name), ascii_excerpt(command.file, 200)));
    }
    lines.erase(std::ranges::find_if(lines, of_it));
  } else {
    std::erase_if(lines, [&](const FileLine& l) { return bears(l, command.name); });
  }
  if (lines.size() == before) {
    return refuse(fmt::format("Identity {} was not found in {}. Check the name against that file.",
                              ascii_excerpt(command.name), ascii_excerpt(command.file, 200)));
  }
  const auto left = access::read_token_file(joined(lines));
  if (left && left->credentials.empty()) {
    return refuse(
        "Cannot remove the last identity, because the daemon rejects an empty token file. Add another identity first.");
  }
  if (auto ok = update.commit(joined(lines)); !ok) return refuse(ok.error().message);
  if (!left) {
    return refuse(
        fmt::format("{} was removed from {}, but a running daemon keeps accepting the token until you correct the "
                    "file: {}.",
                    ascii_excerpt(command.name), ascii_excerpt(command.file, 200), left.error().message));
  }
  print_warnings(command, *left);
  fmt::print(stderr, "Removed {}{} from {}.\n", command.older ? "the older token of " : "",
             escape_controls(command.name), escape_controls(command.file));
  return 0;
}

int list(const TokenCommand& command, const std::vector<FileLine>& lines) {
  const auto file = access::read_token_file(joined(lines));
  print_warnings(command, file ? *file : access::TokenFile{{}, {file.error().message}});
  fmt::print("{:<20} {:<9} {:<30} {}\n", "NAME", "ROLE", "TARGETS", "KNOWN BY");
  for (const FileLine& line : lines) {
    if (!line.entry) {
      const std::string_view text = access::trimmed_line(line.text);
      if (file ? std::ranges::count(file->credentials, text) > 0
               : access::kind_of_line(text) == access::LineKind::kPlainToken) {
        fmt::print("{:<20} {:<9} {:<30} {}\n", "-", "admin", "*", "a token without a name");
      }
      continue;
    }
    const access::Identity& who = *line.entry->identity;
    fmt::print("{:<20} {:<9} {:<30} {}\n", escape_controls(who.name), access::to_string(who.role),
               escape_controls(who.listed_targets()),
               line.entry->by_certificate() ? "certificate " + escape_controls(line.entry->proof.substr(5))
                                            : "token " + line.entry->proof.substr(7, 8));
  }
  return 0;
}

}  // namespace

int run_token_command(const TokenCommand& command) {
  if (command.kind == TokenCommand::Kind::kList) {
    const auto lines = lines_in(command.file);
    return lines ? list(command, *lines) : refuse(lines.error().message);
  }
  const auto update = FileUpdate::begin(command.file);
  if (!update) return refuse(update.error().message);
  auto lines = lines_in((*update)->path());
  if (!lines) return refuse(lines.error().message);
  return command.kind == TokenCommand::Kind::kAdd ? add(command, *std::move(lines), **update)
                                                  : remove(command, *std::move(lines), **update);
}

}  // namespace syzygy::daemon
