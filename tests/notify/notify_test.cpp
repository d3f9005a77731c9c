// Which notifications a state yields, what they contain, and which daemon sends them.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <map>

#include "base/owned_fd.h"
#include "notify/claims.h"
#include "notify/notification.h"
#include "notify/post.h"
#include "notify/proxy.h"
#include "notify/reply.h"
#include "store/memory.h"

namespace syzygy::notify {
namespace {

round::Record record_with(round::State state) {
  round::Record record;
  record.target = TargetName{"orders"};
  record.now = Instant{100'000};
  round::Round r;
  r.id = RoundId{"r1"};
  r.state = state;
  r.effective.parties = 2;
  r.ended_at = Instant{90'000};
  round::Member member;
  member.party = PartyName{"eu"};
  member.incarnation = IncarnationId{"e1"};
  member.joined_at = Instant{50'000};
  r.members.push_back(member);
  record.rounds.push_back(r);
  return record;
}

std::vector<Notification> notifications_after(const round::Record& record, Duration patience) {
  return notifications_of(record, api::alerts_of(record, patience));
}

std::vector<std::string> ids_of(const round::Record& record) {
  std::vector<std::string> ids;
  for (const Notification& notification : notifications_after(record, Duration{60'000})) ids.push_back(notification.id);
  return ids;
}

TEST(Notification, EachStateNotifiesWithItsKind) {
  using Ids = std::vector<std::string>;
  EXPECT_EQ(ids_of(record_with(round::State::kSucceeded)), Ids{"applied/r1"});
  EXPECT_EQ(ids_of(record_with(round::State::kFailed)), Ids{"failed/r1"});
  EXPECT_EQ(ids_of(record_with(round::State::kIndeterminate)), Ids{"indeterminate/r1"});
  EXPECT_EQ(ids_of(record_with(round::State::kExpired)), Ids{});
  const auto waits = notifications_after(record_with(round::State::kGathering), Duration{60'000});
  ASSERT_EQ(waits.size(), 1U);
  EXPECT_EQ(waits[0].id, "waits/r1");
  EXPECT_EQ(waits[0].at, Instant{110'000});
  EXPECT_FALSE(waits[0].text.empty());
}

TEST(Notification, ALostApplierNotifiesOncePerRun) {
  round::Record record = record_with(round::State::kApplying);
  round::Round& r = record.rounds[0];
  r.grant = round::Grant{};
  r.grant->token = Token{7};
  EXPECT_TRUE(ids_of(record).empty());
  r.last_run = round::Run{IncarnationId{"e1"}, PartyName{"eu"}, Token{7}};
  EXPECT_TRUE(ids_of(record).empty());
  r.state = round::State::kRecovering;
  r.grant.reset();
  EXPECT_EQ(ids_of(record), std::vector<std::string>{"lost/r1/7"});
  r.state = round::State::kElected;  // another was elected in the same moment
  r.grant = round::Grant{};
  r.grant->token = Token{8};
  ASSERT_EQ(ids_of(record), std::vector<std::string>{"lost/r1/7"});
  r.grant->party = PartyName{"us"};
  const std::string text = notifications_after(record, Duration{0}).front().text;
  EXPECT_TRUE(text.starts_with("The applier eu ")) << text;
}

TEST(Notification, AnIndeterminateRoundOffersBothOutcomes) {
  const auto notifications = notifications_after(record_with(round::State::kIndeterminate), Duration{0});
  ASSERT_EQ(notifications.size(), 1U);
  EXPECT_NE(notifications[0].text.find("--as succeeded"), std::string::npos) << notifications[0].text;
  EXPECT_NE(notifications[0].text.find("--as failed"), std::string::npos) << notifications[0].text;
}

TEST(Notification, SlackReadsNoMarksOfOthers) {
  Notification notification = test_notification(Instant{0});
  notification.text = "a < b & <!channel>";
  const std::string body = body_of(notification, Format::kSlack);
  EXPECT_NE(body.find("a &lt; b &amp; &lt;!channel&gt;"), std::string::npos) << body;
  EXPECT_NE(body_of(notification, Format::kJson).find(R"("at":"1970-01-01T00:00:00Z")"), std::string::npos);
}

TEST(Notification, TheSignatureIsHmacSha256) {  // RFC 4231, test case 2
  EXPECT_EQ(signature_of("what do ya want for nothing?", "Jefe"),
            "sha256=5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
}

TEST(Receiver, AddressesAreReadOrRefused) {
  const auto url = read_url("https://hooks.example.com/services/T0/secret?x=1#part");
  ASSERT_TRUE(url);
  EXPECT_EQ(*url, (Url{true, "hooks.example.com", "443", "/services/T0/secret?x=1"}));
  EXPECT_EQ(*read_url("http://[::1]:8080"), (Url{false, "::1", "8080", "/"}));
  for (const char* bad : {"", "ftp://x", "http://", "http://a b", "http://u:p@host", "http://host:", "http://host:80a",
                          "http://host/\r\nX: y", "https://[::1"}) {
    EXPECT_FALSE(read_url(bad)) << bad;
  }
  Receiver receiver;
  receiver.url = *url;
  EXPECT_EQ(receiver.shown_as(), "https://hooks.example.com");
  receiver.targets = {"orders-*"};
  EXPECT_TRUE(receiver.wants(Kind::kFailed, "orders-prod"));
  for (const Kind kind : {Kind::kStuck, Kind::kOverdue, Kind::kRejected})
    EXPECT_TRUE(receiver.wants(kind, "orders-prod"));
  EXPECT_FALSE(receiver.wants(Kind::kApplied, "orders-prod"));
  EXPECT_FALSE(receiver.wants(Kind::kFailed, "billing"));
}

// The proxy's place and login, "direct", or the error.
std::string route_to(const char* url, const std::map<std::string, std::string>& variables) {
  const auto proxy = proxy_for(read_url(url).value(), [&](const char* name) {
    return variables.contains(name) ? variables.at(name).c_str() : nullptr;
  });
  if (!proxy) return proxy.error().message;
  return *proxy ? (*proxy)->url.place() + (*proxy)->login : "direct";
}

TEST(Proxy, IsChosenByTheScheme) {
  EXPECT_EQ(route_to("https://a.example", {}), "direct");
  EXPECT_EQ(route_to("https://a.example", {{"HTTPS_PROXY", "http://p:3128/"}}), "p:3128");
  EXPECT_EQ(route_to("https://a.example", {{"HTTPS_PROXY", "p:1"}, {"https_proxy", "q:2"}}), "q:2");
  EXPECT_EQ(route_to("https://a.example", {{"HTTP_PROXY", "p:1"}}), "direct");
  EXPECT_EQ(route_to("http://a.example", {{"HTTP_PROXY", "p:1"}}), "p:1");
  EXPECT_EQ(route_to("http://a.example", {{"HTTP_PROXY", "http://Aladdin:open%20sesame@p:1"}}),
            "p:1Aladdin:open%20sesame");
  const std::string refused = route_to("https://a.example", {{"HTTPS_PROXY", "socks5://u:sesame@p:1"}});
  EXPECT_TRUE(refused.starts_with("HTTPS_PROXY must have the form") && !refused.contains("sesame")) << refused;
}

TEST(Proxy, IsBypassedForLoopbackAndNoProxy) {
  const auto is_direct = [](const char* url, const char* no_proxy) {
    return route_to(url, {{"HTTPS_PROXY", "p:1"}, {"NO_PROXY", no_proxy}}) == "direct";
  };
  for (const char* url : {"https://localhost", "https://127.0.0.2:8", "https://[::1]"}) EXPECT_TRUE(is_direct(url, ""));
  for (const char* list : {"*", "hooks.a.example", "a.example", ".a.example", "*.A.example", "x, a.example:443"}) {
    EXPECT_TRUE(is_direct("https://Hooks.a.example", list)) << list;
  }
  for (const char* list : {"", ",", ".", "s.a.example", "a.example:80", "b.example", "0.0.0.0/0"}) {
    EXPECT_FALSE(is_direct("https://hooks.a.example", list)) << list;
  }
  for (const char* list : {"192.0.2.9", "192.0.2.9:443", "192.0.2.8/29"})
    EXPECT_TRUE(is_direct("https://192.0.2.9", list)) << list;
  for (const char* list : {"2.9", "192.0.2.0/29", "192.0.2.9/33", "::/0"})
    EXPECT_FALSE(is_direct("https://192.0.2.9", list)) << list;
  EXPECT_TRUE(is_direct("https://[2001:db8::1]", "2001:db8::/32"));
}

TEST(Post, EndsAtItsTimeoutOrWhenItIsStopped) {
  const OwnedFd silent(::socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in loopback{};
  loopback.sin_family = AF_INET;
  loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof loopback;
  auto* address = reinterpret_cast<sockaddr*>(&loopback);
  ASSERT_EQ(::bind(silent.get(), address, size), 0);
  ASSERT_EQ(::listen(silent.get(), 2), 0);
  ASSERT_EQ(::getsockname(silent.get(), address, &size), 0);
  const auto why = [&](Duration timeout, int stop) {
    const Url url{false, "127.0.0.1", std::to_string(ntohs(loopback.sin_port)), "/"};
    const auto reply = post({url, std::nullopt, {}, "{}", "", timeout}, stop);
    return reply ? "answered" : reply.error().message;
  };
  EXPECT_TRUE(why(Duration{20}, -1).starts_with("timed out"));
  const OwnedFd stop(::eventfd(1, 0));
  EXPECT_EQ(why(Duration{30'000}, stop.get()), "the daemon is shutting down");
}

TEST(Reply, TheErrorTextHasNoPartOfTheUrl) {
  const Url url = read_url("https://a.example/services/T0001/T0001sesame?key=open%2Bup").value();
  EXPECT_EQ(error_text({404, {}, "channel_not_found\n"}, url), "channel_not_found");
  const std::string echo = error_text({404, {}, "Cannot POST " + url.target + " (open+up)\x1b"}, url);
  EXPECT_TRUE(echo.starts_with("Cannot POST")) << echo;
  for (const char* part : {"T0001", "sesame", "open", "\x1b"}) EXPECT_FALSE(echo.contains(part)) << echo;
  EXPECT_EQ(error_text({502, {}, "<html>Bad Gateway</html>"}, url), "");
  EXPECT_EQ(error_text({500, {}, std::string(4'000, 'x')}, url).size(), 200U);
}

TEST(Claims, OneOfSeveralSendsAndAnotherTakesOver) {
  using Claim = Claims::Claim;
  store::MemoryStore store;
  Claims a(store, "notify/x", "a");
  Claims b(store, "notify/x", "b");
  EXPECT_EQ(a.claim("failed/r1", Duration{60'000}), Claim::kMine);
  EXPECT_EQ(b.claim("failed/r1", Duration{60'000}), Claim::kTheirs);
  EXPECT_EQ(a.claim("failed/r1", Duration{0}), Claim::kMine);  // it is over at once
  EXPECT_EQ(b.claim("failed/r1", Duration{60'000}), Claim::kMine);
  EXPECT_TRUE(b.settle("failed/r1"));
  EXPECT_EQ(a.claim("failed/r1", Duration{60'000}), Claim::kSent);
  for (std::size_t i = 0; i < kClaimsKept; ++i) ASSERT_TRUE(a.settle("other/" + std::to_string(i)));
  EXPECT_EQ(b.claim("failed/r1", Duration{60'000}), Claim::kMine);  // forgotten: only the newest are kept
}

}  // namespace
}  // namespace syzygy::notify
