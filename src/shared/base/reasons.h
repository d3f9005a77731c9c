// reasons.h - the values of Error::reason that the daemon or the client library branches on. The code that reports an
// error and the code that recognises it use the same constant, so a misspelling fails to compile. The values are part
// of the API and never change.
#pragma once

namespace syzygy::reasons {

// The client library
inline constexpr char kNoAnswer[] = "NO_ANSWER";
inline constexpr char kNotSyzygy[] = "NOT_SYZYGY";
inline constexpr char kStopped[] = "STOPPED";

// Records
inline constexpr char kPresencesLimit[] = "PRESENCES_LIMIT";
inline constexpr char kRecordNewer[] = "RECORD_NEWER";

// The store
inline constexpr char kStoreAddressInvalid[] = "STORE_ADDRESS_INVALID";
inline constexpr char kStoreForeign[] = "STORE_FOREIGN";
inline constexpr char kStoreInUse[] = "STORE_IN_USE";
inline constexpr char kStorePathInvalid[] = "STORE_PATH_INVALID";
inline constexpr char kStorePermission[] = "STORE_PERMISSION";
inline constexpr char kStoreReadOnly[] = "STORE_READ_ONLY";
inline constexpr char kStoreTooFewReplicas[] = "STORE_TOO_FEW_REPLICAS";
inline constexpr char kStoreUnavailable[] = "STORE_UNAVAILABLE";

}  // namespace syzygy::reasons
