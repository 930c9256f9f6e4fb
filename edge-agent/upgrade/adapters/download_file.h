#pragma once
// The file `download`, whose length is the progress. It is synced only when it is whole: its hash shows
// what a power cut has damaged before.
#include <cstdint>
#include <string>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace edgelog::upgrade {

// 0 if there is no such file.
std::int64_t length_of(const std::string& path);
// Code::full: the disk or the user's quota is.
Status append_to(const std::string& path, Bytes bytes);
Status make_durable(const std::string& path);
// The SHA-256 in hexadecimal.
Result<std::string> hash_of(const std::string& path);
// What this user may still write there; 0 if that is not known.
std::int64_t free_bytes_at(const std::string& folder);

}  // namespace edgelog::upgrade
