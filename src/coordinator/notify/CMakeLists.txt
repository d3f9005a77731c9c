# Sends notifications about rounds to webhooks and Slack.
syzygy_library(syzygy_notify claims.cpp notification.cpp notifier.cpp post.cpp proxy.cpp receiver.cpp reply.cpp)
target_link_libraries(syzygy_notify PUBLIC syzygy_access syzygy_api syzygy_engine syzygy_store
  PRIVATE syzygy_address Boost::json CURL::libcurl fmt::fmt OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
