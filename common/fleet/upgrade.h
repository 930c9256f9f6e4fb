#pragma once
// A release of the agent, and the order to run it (docs/internals/formats.md, "Upgrades"). The operator's release key
// signs the first, and the key of the sites' CA the second, both as in common/enrol/signed.h. Pure.
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"

namespace edgelog::fleet {

struct Version {
  std::string number;      // such as 0.6.1
  std::int64_t built = 0;  // in seconds since 1970; it orders two builds of one number
  bool operator==(const Version&) const = default;
};
// One to four numbers of at most nine digits, joined by dots.
bool is_version_number(std::string_view number);
// By the numbers, so that 0.10 follows 0.9, and then by `built`.
std::strong_ordering compare(const Version& one, const Version& other);

bool is_sha256(std::string_view digits);  // in lower case
bool is_release_size(std::int64_t bytes);

struct Release {
  Version version;
  std::string processor;  // amd64, arm64 or armhf
  std::string sha256;     // this and the next are the release::TreeDigest of its files
  std::int64_t bytes = 0;
  std::string key = {};  // the signer's fingerprint in hexadecimal; it is for messages, and proves nothing
  bool operator==(const Release&) const = default;
};
std::string encode(const Release& release);
std::optional<Release> decode_release(std::string_view json);

// What a site fetches to make a release's files (common/release/packing.h).
struct Download {
  std::string sha256;  // of its bytes, in hexadecimal
  std::int64_t bytes = 0;
  std::string base = {};  // the digest of the files that it is a difference to; empty: it holds everything
  bool operator==(const Download&) const = default;
};

struct UpgradeOrder {
  std::string agent;
  std::int64_t serial = 0;  // a site takes only a greater one than it has seen
  std::string author;
  Duration trial{0};
  std::string signed_release;
  Download download;
};
std::string encode(const UpgradeOrder& order);
std::optional<UpgradeOrder> decode_upgrade_order(std::string_view json);

}  // namespace edgelog::fleet
