#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "access/credentials.h"

namespace syzygy::access {
namespace {

TEST(TokenFileProofs, AProofWithoutAnEntryIsNeverAToken) {
  const std::string hash = proof_of("the second token");
  const std::string entry = "board viewer * " + proof_of("the first token");
  for (const std::string& line : {hash, "SHA256:" + hash.substr(7), hash.substr(0, 40), "\"" + hash + "\",",
                                  std::string("cert:deployer.eu-west.example")}) {
    const auto beside = read_token_file(std::string(entry).append("\n").append(line));
    ASSERT_TRUE(beside) << line;
    EXPECT_THAT(beside->credentials, testing::ElementsAre(entry)) << line;
    EXPECT_THAT(beside->warnings, testing::ElementsAre(testing::StartsWith("line 2 is ignored"))) << line;
    EXPECT_THAT(read_token_file(line).value().credentials, testing::IsEmpty()) << line;
  }
  EXPECT_THAT(read_token_file("#" + hash).value().credentials, testing::IsEmpty());
}

}  // namespace
}  // namespace syzygy::access
