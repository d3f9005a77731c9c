#include "db/postgres/password_command.h"

#include <gtest/gtest.h>

#include <string>

namespace syzygy::applier {
namespace {

std::string outcome_of(const std::string& command, const address::Pairs& variables = {}) {
  const auto password = db::run_password_command(command, variables, {});
  return password ? "password " + *password : password.error();
}

TEST(PasswordCommand, RemovesOnlyTheLineEnding) {
  EXPECT_EQ(outcome_of(R"(printf ' a b '\''\\ \r\n')"), R"(password  a b '\ )");
  EXPECT_EQ(outcome_of("printf token"), "password token");
}

TEST(PasswordCommand, VariablesAreValuesAndReplaceInheritedOnes) {
  EXPECT_EQ(outcome_of(R"(echo "$PGHOST $HOME")", {{"PGHOST", "$(exit 1); x"}, {"HOME", "elsewhere"}}),
            "password $(exit 1); x elsewhere");
}

TEST(PasswordCommand, FailuresDoNotQuoteTheOutput) {
  EXPECT_EQ(outcome_of("echo secret; exit 3"), "exited with status 3");
  EXPECT_EQ(outcome_of("echo secret; kill -TERM $$"), "was killed by signal 15");
  EXPECT_EQ(outcome_of("echo notice; echo secret"), "printed more than one line of text");
  EXPECT_EQ(outcome_of(R"(printf 'a\0b')"), "printed more than one line of text");
  EXPECT_EQ(outcome_of("echo"), "printed nothing");
  EXPECT_EQ(outcome_of("yes secret"), "printed more than 65536 bytes");
}

TEST(PasswordCommand, ABackgroundProcessDoesNotDelayIt) {
  // The background process keeps the pipe open until the reader has closed it.
  EXPECT_EQ(outcome_of("printf token; (while echo; do sleep 0.1; done) 2>/dev/null &"), "password token");
}

TEST(PasswordCommand, HasNoTerminalOnWhichAPromptCouldSuspendIt) {
  EXPECT_EQ(outcome_of(R"(read -r pid _ _ _ _ session terminal _ </proc/$$/stat; echo $((pid == session)) $terminal)"),
            "password 1 0");
}

TEST(PasswordCommand, EndsAtItsTimeLimitOrOnRequest) {
  const auto late = db::run_password_command("sleep 600", {}, {}, Duration{20});
  EXPECT_EQ(late, std::unexpected(std::string("did not finish within 1 s")));
  std::stop_source quit;
  quit.request_stop();
  EXPECT_EQ(db::run_password_command("sleep 600", {}, quit.get_token()),
            std::unexpected(std::string("was interrupted")));
}

}  // namespace
}  // namespace syzygy::applier
