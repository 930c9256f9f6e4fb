#include "edge-agent/upgrade/adapters/program.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <limits>

#include "common/enrol/signed.h"
#include "common/io/files.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::upgrade {
namespace {

std::string release_file() {
  if (!own_archive().empty()) return own_archive() + "/release";
  std::error_code ignored;
  const std::filesystem::path program = std::filesystem::read_symlink("/proc/self/exe", ignored);
  return program.parent_path() / "../share/edgelog/agent.release";
}

}  // namespace

std::string own_archive() {
  const char* const folder = std::getenv("EDGELOG_ARCHIVE");
  return folder != nullptr ? folder : "";
}

fleet::Version own_version(std::string_view compiled) {
  fleet::Version version{std::string(compiled), std::numeric_limits<std::int64_t>::max()};
  const auto release = io::read_file(release_file());
  for (std::string_view rest = release ? std::string_view(*release) : ""; !rest.empty();) {
    std::string_view value = text::take_until(rest, '\n');
    const std::string_view key = text::take_until(value, '=');
    if (key == "version" && fleet::is_version_number(value)) version.number = value;
    if (key == "built") version.built = text::number_in(value, version.built);
  }
  return version;
}

Result<fleet::Release> open_release(std::span<const enrol::Key> keys, std::string_view signed_text) {
  const auto has_signed = [&](const enrol::Key& key) { return enrol::verified_document(key, signed_text).has_value(); };
  if (std::ranges::none_of(keys, has_signed))
    return Error{Code::invalid, "the release key that this site trusts has not signed it"};
  auto release = fleet::decode_release(enrol::unverified_document(signed_text));
  if (!release) return Error{Code::invalid, "this version cannot read its release"};
  if (release->processor != own_processor)
    return Error{Code::invalid, fmt::format("it is for {}, but this site has {}", release->processor, own_processor)};
  return std::move(*release);
}

}  // namespace edgelog::upgrade
