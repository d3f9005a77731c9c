#include "client/cli/output/progress_reporter.h"

#include <cstdio>
#include <utility>

#include "base/escaping.h"
#include "base/utf8.h"
#include "workflow/text/duration_text.h"

namespace syzygy::cli {
namespace {

constexpr std::chrono::seconds kSilenceMax{60};  // CI systems kill silent jobs

void put(const std::string& text) { std::fwrite(text.data(), 1, text.size(), stderr); }

}  // namespace

ProgressReporter::ProgressReporter(bool terminal, int columns, Clock now)
    : now_(now),
      terminal_(terminal),
      columns_(columns > 20 ? static_cast<std::size_t>(columns) : 80),
      since_(now_()),
      printed_at_(since_) {}

void ProgressReporter::info(const std::string& line) {
  if (line == last_line_ && now_() - printed_at_ < kSilenceMax) return;
  last_line_ = line;
  erase();
  put("syzygy: " + sanitize_text(line) + "\n");
  printed_at_ = now_();
  draw();
}

void ProgressReporter::warn(const std::string& line) { info("warning: " + line); }

void ProgressReporter::set_status(const std::string& line) {
  std::string fit = sanitize_line(line);
  if (fit == line_) return;
  line_ = std::move(fit);
  if (terminal_) {
    draw();
  } else if (!line_.empty()) {
    put("syzygy: " + line_ + "\n");
    printed_at_ = now_();
    last_line_.clear();
  }
}

void ProgressReporter::show(const std::string& line) {
  shown_ = sanitize_line(line);
  erase();
  draw();
}

void ProgressReporter::tick() {
  if (terminal_) return draw();
  if (!line_.empty() && now_() - printed_at_ >= kSilenceMax) {
    put("syzygy: " + line_ + "; waiting " + waited() + "\n");
    printed_at_ = now_();
    last_line_.clear();
  }
}

void ProgressReporter::draw() {
  if (!terminal_ || (line_.empty() && shown_.empty())) return;
  std::string text = shown_.empty() ? line_ + "; waiting " + waited() : shown_;
  if (text.size() >= columns_) {
    text.resize(character_start(text, columns_ - 4));
    text += "...";
  }
  put("\r\x1b[2K" + text);
  std::fflush(stderr);
  drawn_ = true;
}

void ProgressReporter::erase() {
  if (!drawn_) return;
  put("\r\x1b[2K");
  drawn_ = false;
}

std::string ProgressReporter::waited() const {
  return workflow::duration_text(std::chrono::duration_cast<Duration>(now_() - since_));
}

}  // namespace syzygy::cli
