#include "common/bucket/open.h"

#include <fmt/format.h>

#include <filesystem>

#include "common/bucket/adapters.h"
#include "common/config/table.h"
#include "common/text/strings.h"

namespace edgelog::bucket {
namespace {

constexpr std::string_view name_characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

bool is_name(std::string_view text, std::string_view more = "") {
  return !text.empty() && text.find_first_not_of(std::string(name_characters) += more) == std::string_view::npos;
}

std::string_view without_final_slashes(std::string_view text) { return text.substr(0, text.find_last_not_of('/') + 1); }

struct Mistake {
  std::string_view key, expected;
};

std::string folder_of(const Settings& settings) {
  std::string_view path = settings.url;
  if (path.starts_with("file://")) path.remove_prefix(7);
  std::error_code ignored;
  return std::string(without_final_slashes(std::filesystem::absolute(path, ignored).lexically_normal().string()));
}

std::optional<Mistake> mistake_in(const Settings& settings) {
  constexpr Mistake url{"url", R"("s3://BUCKET/PREFIX" or the path of a folder)"};
  if (!is_s3(settings)) {
    const bool has_scheme = settings.url.find("://") != std::string::npos && !settings.url.starts_with("file:///");
    if (settings.url.empty() || has_scheme || folder_of(settings).empty()) return url;
    if (!settings.endpoint.empty()) return Mistake{"url", R"("s3://BUCKET/PREFIX", because an endpoint is set)"};
    return std::nullopt;
  }
  std::string_view prefix = without_final_slashes(std::string_view(settings.url).substr(5));
  const std::string_view name = text::take_until(prefix, '/');
  if (!is_name(name) || name.front() == '.' || (!prefix.empty() && (!is_valid_key(prefix) || prefix.size() > 120)))
    return url;
  std::string_view host = without_final_slashes(settings.endpoint);
  const std::string_view scheme = text::take_until(host, '/');
  if (!settings.endpoint.empty() &&
      !((scheme == "http:" || scheme == "https:") && text::skip(host, '/') && is_name(host, ":[]")))
    return Mistake{"endpoint", R"("https://HOST" or "http://HOST:PORT", without the bucket's name)"};
  if (!is_name(settings.region)) return Mistake{"region", R"(a name such as "eu-central-1")"};
  if (settings.credentials_file.empty() && settings.credentials_command.empty())
    return Mistake{"credentials_file",
                   "a file with the lines aws_access_key_id = ... and aws_secret_access_key = ..., or the setting "
                   "credentials_command"};
  if (!settings.credentials_file.empty() && !settings.credentials_command.empty())
    return Mistake{"credentials_command", "either this or credentials_file, not both"};
  return std::nullopt;
}

S3Address address_of(const Settings& settings) {
  S3Address address;
  address.url = without_final_slashes(settings.url);
  std::string_view prefix = std::string_view(address.url).substr(5);
  const std::string name(text::take_until(prefix, '/'));
  address.prefix = prefix.empty() ? "" : std::string(prefix) + "/";
  address.root = "/" + name;
  address.origin = without_final_slashes(settings.endpoint);
  if (!address.origin.empty()) return address;
  // Amazon prefers the bucket's name in the host, but its certificates cover no name with a dot.
  const bool in_host = name.find('.') == std::string::npos;
  if (in_host) address.root.clear();
  address.origin = fmt::format("https://{}s3.{}.amazonaws.com{}", in_host ? name + "." : "", settings.region,
                               settings.region.starts_with("cn-") ? ".cn" : "");
  return address;
}

}  // namespace

bool is_s3(const Settings& settings) { return settings.url.starts_with("s3://"); }

Settings read_settings(const config::Table& table) {
  Settings settings{table.text("url", ""),          table.text("endpoint", ""), table.text("region", Settings{}.region),
                    table.file("credentials_file"), table.file("ca_file"),      table.text("credentials_command", "")};
  if (const auto mistake = mistake_in(settings)) table.refuse(mistake->key, mistake->expected);
  return settings;
}

Result<std::shared_ptr<Bucket>> open(const Settings& settings) {
  if (const auto mistake = mistake_in(settings))
    return Error{Code::invalid, fmt::format("{}: expected {}", mistake->key, mistake->expected)};
  return is_s3(settings) ? make_s3(settings, address_of(settings)) : make_folder(folder_of(settings));
}

Answer<Ok> prepare(const Settings& settings) {
  if (const auto mistake = mistake_in(settings))
    return Failure{Kind::refused, fmt::format("{}: expected {}", mistake->key, mistake->expected)};
  if (is_s3(settings)) return Ok{};
  return prepare_folder(folder_of(settings));
}

}  // namespace edgelog::bucket
