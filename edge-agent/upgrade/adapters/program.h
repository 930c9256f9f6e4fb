#pragma once
// What this program is, and which releases may replace it.
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/enrol/pki.h"
#include "common/fleet/upgrade.h"

namespace edgelog::upgrade {

// As the archives name it.
inline constexpr std::string_view own_processor =
#if defined(__x86_64__)
    "amd64";
#elif defined(__aarch64__)
    "arm64";
#elif defined(__arm__)
    "armhf";
#else
    "other";
#endif

// The folder of the archive from which it runs; empty: it comes from a package or a build.
std::string own_archive();
// That of the archive's file `release`. Otherwise its number is `compiled`, and Debian's package says when it was
// built. A program that is of neither counts as the last build of its number.
fleet::Version own_version(std::string_view compiled);

// An error unless one of `keys` has signed it, for this processor.
Result<fleet::Release> open_release(std::span<const enrol::Key> keys, std::string_view signed_text);

}  // namespace edgelog::upgrade
