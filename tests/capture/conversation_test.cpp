#include "capture/conversation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace syzygy::capture {
namespace {

using namespace std::string_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using Outcome = Sent::Outcome;

std::string int32(std::size_t value) {
  return {static_cast<char>(value >> 24U), static_cast<char>(value >> 16U), static_cast<char>(value >> 8U),
          static_cast<char>(value)};
}

std::string message(char type, const std::string& body = "") { return type + int32(body.size() + 4) + body; }
std::string complete(const std::string& tag) { return message('C', tag + '\0'); }

class ConversationTest : public testing::Test {
 protected:
  void log_in(const std::string& database = "scratch", const std::string& password = "secret") {
    const std::string startup = int32(3U << 16U) + "database\0"s + database + "\0\0"s;
    conversation_.from_client(int32(startup.size() + 4) + startup + message('p', password + '\0'));
    if (conversation_.state() != Conversation::State::kNeedsServer) return;
    conversation_.connected({});
    conversation_.to_client().clear();
  }

  void query(const std::string& sql, const std::string& replies, const std::string& status) {
    conversation_.from_client(message('Q', sql + '\0'));
    conversation_.from_server(replies + message('Z', status));
  }

  [[nodiscard]] std::vector<Outcome> outcomes() const {
    std::vector<Outcome> all;
    for (const Sent& sent : transcript_.statements) all.push_back(sent.outcome);
    return all;
  }

  Login login_{"scratch", "secret"};
  Transcript transcript_;
  RowCountFilter filter_;
  Conversation conversation_{login_, transcript_, filter_};
};

TEST_F(ConversationTest, AWrongPasswordIsNoLoginAndDoesNotSpoilTheTranscript) {
  log_in("scratch", "guess");
  conversation_.from_client(message('Q', "drop table t\0"s));
  EXPECT_EQ(conversation_.state(), Conversation::State::kEnded);
  EXPECT_EQ(conversation_.to_server(), "");
  EXPECT_EQ(transcript_.logins, 0U);
  EXPECT_EQ(transcript_.refusal, "");
}

TEST_F(ConversationTest, AnotherDatabaseIsRefused) {
  log_in("postgres");
  EXPECT_EQ(transcript_.logins, 0U);
  EXPECT_THAT(transcript_.refusal, HasSubstr("another database, postgres"));
}

TEST_F(ConversationTest, AMessageOverTheLimitIsRefusedBeforeItArrives) {
  log_in();
  conversation_.from_client('Q' + int32(kMessageBytesMax + 1));
  EXPECT_THAT(transcript_.refusal, HasSubstr("larger than 64 MiB"));
}

TEST_F(ConversationTest, AnEndlessLoopReachesTheLimit) {
  transcript_.statements_max = 2;
  log_in();
  for (int i = 0; i < 3; ++i) query("select 1", complete("SELECT 1"), "I");
  EXPECT_THAT(transcript_.refusal, HasSubstr("more than 2 statements"));
}

TEST_F(ConversationTest, ASavepointRollsBackOnlyWhatFollowsIt) {
  log_in();
  query("begin; delete from a; savepoint s", complete("BEGIN") + complete("DELETE 0") + complete("SAVEPOINT"), "T");
  query("delete from b; delete from c", complete("DELETE 0") + message('E'), "E");
  query("rollback to s; commit", complete("ROLLBACK") + complete("COMMIT"), "I");
  EXPECT_THAT(outcomes(), ElementsAre(Outcome::kDone, Outcome::kDone, Outcome::kDone, Outcome::kRolledBack,
                                      Outcome::kFailed, Outcome::kRolledBack, Outcome::kDone));
}

TEST_F(ConversationTest, AnErrorOrAClosedConnectionRollsBackTheTransaction) {
  log_in();
  query("delete from a; delete from b", complete("DELETE 0") + message('E'), "I");
  query("delete from c", complete("DELETE 0"), "I");
  query("begin; delete from d", complete("BEGIN") + complete("DELETE 0"), "T");
  conversation_.end();
  EXPECT_THAT(outcomes(), ElementsAre(Outcome::kRolledBack, Outcome::kFailed, Outcome::kDone, Outcome::kRolledBack,
                                      Outcome::kRolledBack));
}

TEST_F(ConversationTest, TheClientSeesTheAlteredCountAndNotTheProxysOwnDescription) {
  filter_ = [](const Sent&, std::uint64_t count) { return count + 7; };
  log_in();
  conversation_.from_client(message('P', "\0delete from t where a = $1;\0\0\0"s) +
                            message('B', "\0\0\0\1\0\1\0\1"s + int32(4) + int32(5) + "\0\0"s) +
                            message('E', "\0"s + int32(0)) + message('S'));
  conversation_.from_server(message('1') + message('t', "\0\1"s + int32(23)) + message('n') + message('2') +
                            complete("DELETE 0") + message('Z', "I"));
  EXPECT_EQ(conversation_.to_client(), message('1') + message('2') + complete("DELETE 7") + message('Z', "I"));
  ASSERT_EQ(transcript_.statements.size(), 1U);
  const Sent& sent = transcript_.statements.front();
  EXPECT_EQ(sent.sql, "delete from t where a = $1");
  ASSERT_EQ(sent.parameters.size(), 1U);
  EXPECT_TRUE(sent.parameters[0].binary);
  EXPECT_EQ(sent.parameters[0].type, 23U);
  EXPECT_EQ(sent.parameters[0].value, int32(5));
}

TEST_F(ConversationTest, MessagesThatTheServerDiscardsAfterAnErrorAreNotAwaited) {
  log_in();
  conversation_.from_client(message('P', "\0nonsense\0\0\0"s) + message('H'));
  conversation_.from_server(message('E'));
  conversation_.from_client(message('B', "\0\0\0\0\0\0\0\0"s) + message('E', "\0"s + int32(0)) + message('S'));
  conversation_.from_server(message('Z', "I"));
  query("select 1", message('T') + complete("SELECT 1"), "I");
  EXPECT_THAT(outcomes(), ElementsAre(Outcome::kFailed, Outcome::kDone));
  EXPECT_TRUE(transcript_.statements.back().returns_rows);
}

}  // namespace
}  // namespace syzygy::capture
