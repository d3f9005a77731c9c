// Who may do what, and how the token file says so.
#include <gtest/gtest.h>

#include "access/credentials.h"

namespace syzygy::access {
namespace {

const Identity kParty{"eu-west", Role::kParty, {"orders-*", "billing"}};

TEST(Access, AStarStandsForAnyText) {
  EXPECT_TRUE(matches("*", ""));
  EXPECT_TRUE(matches("orders-*", "orders-prod"));
  EXPECT_TRUE(matches("*-prod", "orders-a-prod"));
  EXPECT_TRUE(matches("o*s*d", "orders-prod"));
  EXPECT_TRUE(matches("a**", "a"));
  EXPECT_FALSE(matches("orders", "orders-prod"));
  EXPECT_FALSE(matches("orders-*", "Orders-prod"));
  EXPECT_FALSE(matches("*a", "ab"));
  EXPECT_FALSE(matches("", "a"));
  EXPECT_FALSE(matches("a?c", "abc"));
}

TEST(Access, ARoleMayWhatThoseBeforeItMay) {
  for (const Rule& rule : kRules) {
    for (const Role role : {Role::kViewer, Role::kReporter, Role::kParty, Role::kOperator, Role::kAdmin}) {
      EXPECT_EQ(allow({"x", role, {"*"}}, rule.call, "orders").has_value(), role >= rule.role) << rule.does;
    }
  }
  EXPECT_EQ(rule_of(Call::kRead).role, Role::kViewer);
  EXPECT_EQ(rule_of(Call::kReportInstance).role, Role::kReporter);
  EXPECT_EQ(rule_of(Call::kTakePart).role, Role::kParty);
  for (const Call call : {Call::kSever, Call::kResolve, Call::kSetTarget, Call::kSetGate, Call::kTakeOut}) {
    EXPECT_EQ(rule_of(call).role, Role::kOperator);
  }
  EXPECT_EQ(rule_of(Call::kReadAudit).role, Role::kAdmin);
}

TEST(Access, ARefusalSaysWhoItIsWhatThatOneMayAndWhichRoleMay) {
  const auto role = allow(kParty, Call::kSever, "orders-prod");
  ASSERT_FALSE(role);
  EXPECT_EQ(role.error().code, ErrorCode::kPermissionDenied);
  EXPECT_EQ(role.error().reason, "ROLE_MISSING");
  EXPECT_TRUE(role.error().message.starts_with(
      "eu-west (role party, targets orders-*,billing) may not sever a round: this requires the role operator."))
      << role.error().message;
  const auto target = allow(kParty, Call::kTakePart, "payroll");
  ASSERT_FALSE(target);
  EXPECT_EQ(target.error().reason, "TARGET_FOREIGN");
  EXPECT_NE(target.error().message.find("no access to payroll"), std::string::npos) << target.error().message;
  EXPECT_TRUE(allow(kParty, Call::kTakePart, "billing"));
  EXPECT_TRUE(allow(kParty, Call::kRead, ""));
}

TEST(Access, AnEntryIsReadAsItIsWritten) {
  const std::string line = "eu-west party orders-*,billing " + proof_of("secret");
  const auto entry = read_entry(line);
  ASSERT_TRUE(entry) << entry.error().message;
  EXPECT_EQ(*entry->identity, kParty);
  EXPECT_EQ(to_line(*entry), line);
  EXPECT_EQ(entry->proof, "sha256:2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b");
  const auto certificate = read_entry("ops  operator\t*   cert:Ops Team ");
  ASSERT_TRUE(certificate);
  EXPECT_EQ(certificate->proof, "cert:Ops Team");
  for (const char* bad : {"eu-west", "eu-west boss * cert:x", "eu-west party , cert:x", "eu-west party * cert:",
                          "eu-west party * sha256:12", "eu-west party *", "eu-west party * my-secret-token"}) {
    const auto refused = read_entry(bad);
    ASSERT_FALSE(refused) << bad;
    EXPECT_EQ(refused.error().message.find("my-secret"), std::string::npos);
  }
}

TEST(Access, AFileHoldsEntriesCommentsAndTheOldTokens) {
  const std::string hash = proof_of("a"), other = proof_of("b"), third = proof_of("c");
  const auto lines = read_token_file("# the teams\n################\n\n  eu party orders " + hash +
                                     "\r\n0123456789abcdef\neu party orders " + other + "\neu party orders cert:eu");
  ASSERT_TRUE(lines) << lines.error().message;
  EXPECT_EQ(lines->credentials, (std::vector<std::string>{"eu party orders " + hash, "0123456789abcdef",
                                                          "eu party orders " + other, "eu party orders cert:eu"}));
  const auto says = [](const std::string& text) {
    const auto refused = read_token_file(text);
    return refused ? std::string("nothing") : refused.error().message;
  };
  EXPECT_NE(says("eu party o " + hash + "\neu party o " + other + "\neu party o " + third).find("line 3 is the third"),
            std::string::npos);
  EXPECT_NE(says("eu party o " + hash + "\nshort").find("line 2 is neither"), std::string::npos);
  EXPECT_EQ(says("eu party o " + hash + "\nshort-secret").find("secret"), std::string::npos);
}

TEST(Access, ADecorationIsReportedAndIsNeverACredential) {
  const std::string entry = "eu party orders " + proof_of("a");
  for (const char* line : {"--------------------", "xxxxxxxxxxxxxxxxxxxx", "-=-=-=-=-=-=-=-=-=-=", "---", "[ops]",
                           "[production-pipelines]", "production-pipelines:", "  production-pipelines:\t",
                           "==production-pipelines==", "-----production-pipelines", "<put-the-token-here>",
                           "${SYZYGY_ADMIN_TOKEN}", "{{.Values.admin.token}}"}) {
    const auto beside = read_token_file(entry + "\n" + line + "\n");
    ASSERT_TRUE(beside) << line;
    EXPECT_EQ(beside->credentials, std::vector<std::string>{entry}) << line;
    ASSERT_EQ(beside->warnings.size(), 1U) << line;
    EXPECT_TRUE(beside->warnings[0].starts_with("line 2 is ignored")) << beside->warnings[0];
    EXPECT_TRUE(read_token_file(line).value().credentials.empty()) << line;
  }
}

TEST(Access, APlainTokenIsAcceptedWithAWarningBesideNamedOnes) {
  for (const std::string token :
       {"0123456789abcdef", "//8aZ+kq3Vd1Qm0xYw9LtA==", "--Zq3Vd1_Qm0xYw9LtA", "[q3:Vd1}Qm0x$w9LtA"}) {
    const auto alone = read_token_file(token + "\n");
    EXPECT_EQ(alone.value().credentials, std::vector<std::string>{token});
    EXPECT_TRUE(alone->warnings.empty());
    const auto beside = read_token_file("eu party orders " + proof_of("a") + "\n\n" + token);
    EXPECT_EQ(beside.value().credentials.back(), token);
    ASSERT_EQ(beside->warnings.size(), 1U);
    EXPECT_TRUE(beside->warnings[0].starts_with("line 3 is a token without a name")) << beside->warnings[0];
    EXPECT_FALSE(beside->warnings[0].contains(token));
  }
}

TEST(Access, AHashStartsACommentUnlessItIsTheOnlyLine) {
  using Lines = std::vector<std::string>;
  EXPECT_EQ(read_token_file("#production-tokens\n0123456789abcdef").value().credentials, Lines{"0123456789abcdef"});
  EXPECT_EQ(read_token_file("#q3Vd1Qm0xYw9LtA7\n").value().credentials, Lines{"#q3Vd1Qm0xYw9LtA7"});
  EXPECT_EQ(read_token_file("####################\n").value().credentials, Lines{});
}

TEST(Access, ATokenIsLongAndNeverTheSame) {
  EXPECT_EQ(make_token().size(), 64U);
  EXPECT_NE(make_token(), make_token());
}

}  // namespace
}  // namespace syzygy::access
