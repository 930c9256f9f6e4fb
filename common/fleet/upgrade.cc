#include "common/fleet/upgrade.h"

#include <algorithm>
#include <array>

#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::fleet {
namespace {

constexpr std::int64_t upgrade_trial_ms_min = 1'000, upgrade_trial_ms_max = 86'400'000;
constexpr std::int64_t release_bytes_max = 512 << 20;

std::array<std::int64_t, 4> version_numbers(std::string_view number) {
  std::array<std::int64_t, 4> numbers{};
  for (std::int64_t& one : numbers) one = text::number_in<std::int64_t>(text::take_until(number, '.'));
  return numbers;
}

std::optional<json::Object> upgrade_document(std::string_view kind, std::string_view json) {
  auto fields = json::Object::parse(json);
  return fields && fields->integer("v") == 1 && fields->text("kind") == kind ? fields : std::nullopt;
}

}  // namespace

bool is_sha256(std::string_view digits) {
  return digits.size() == 64 && digits.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool is_release_size(std::int64_t bytes) { return bytes > 0 && bytes <= release_bytes_max; }

bool is_version_number(std::string_view number) {
  if (number.empty() || number.ends_with('.') || std::ranges::count(number, '.') > 3) return false;
  while (!number.empty()) {
    const std::string_view part = text::take_until(number, '.');
    if (part.empty() || part.size() > 9 || !std::ranges::all_of(part, text::is_digit)) return false;
  }
  return true;
}

std::strong_ordering compare(const Version& one, const Version& other) {
  const std::strong_ordering by_number = version_numbers(one.number) <=> version_numbers(other.number);
  return std::is_eq(by_number) ? one.built <=> other.built : by_number;
}

std::string encode(const Release& release) {
  return json::Builder()
      .integer("v", 1)
      .text("kind", "release")
      .text("version", release.version.number)
      .integer("built", release.version.built)
      .text("processor", release.processor)
      .text("sha256", release.sha256)
      .integer("bytes", release.bytes)
      .text("key", release.key)
      .json();
}

std::optional<Release> decode_release(std::string_view json) {
  const auto fields = upgrade_document("release", json);
  if (!fields) return std::nullopt;
  Release release{{fields->text("version"), fields->integer("built")},
                  fields->text("processor"),
                  fields->text("sha256"),
                  fields->integer("bytes"),
                  fields->text("key")};
  if (!is_version_number(release.version.number) || release.processor.empty() || !is_sha256(release.sha256) ||
      !is_release_size(release.bytes))
    return std::nullopt;
  return release;
}

std::string encode(const UpgradeOrder& order) {
  json::Builder download;
  download.text("sha256", order.download.sha256).integer("bytes", order.download.bytes);
  if (!order.download.base.empty()) download.text("base", order.download.base);
  return json::Builder()
      .integer("v", 1)
      .text("kind", "upgrade")
      .text("agent", order.agent)
      .integer("serial", order.serial)
      .text("author", order.author)
      .integer("trial_ms", to_millis(order.trial))
      .text("release", order.signed_release)
      .raw("download", download.json())
      .json();
}

std::optional<UpgradeOrder> decode_upgrade_order(std::string_view json) {
  const auto fields = upgrade_document("upgrade", json);
  if (!fields || fields->integer("serial") < 1) return std::nullopt;
  const json::Object named = fields->object("download");
  Download download{named.text("sha256"), named.integer("bytes"), named.text("base")};
  if (!is_sha256(download.sha256) || !is_release_size(download.bytes) ||
      !(download.base.empty() || is_sha256(download.base)))
    return std::nullopt;
  return UpgradeOrder{fields->text("agent"),
                      fields->integer("serial"),
                      fields->text("author"),
                      milliseconds(std::clamp(fields->integer("trial_ms"), upgrade_trial_ms_min, upgrade_trial_ms_max)),
                      fields->text("release"),
                      std::move(download)};
}

}  // namespace edgelog::fleet
