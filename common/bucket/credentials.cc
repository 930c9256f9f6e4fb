#include "common/bucket/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/io/files.h"
#include "common/json/reader.h"
#include "common/text/iso8601.h"
#include "common/text/lines.h"
#include "common/text/strings.h"

namespace edgelog::bucket {
namespace {

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t")));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

// Without quotes, or without a comment after it.
std::string_view bare_value(std::string_view value) {
  value = without_blanks(value);
  if (value.starts_with('"') || value.starts_with('\'')) return value.substr(1, value.find(value.front(), 1) - 1);
  return without_blanks(value.substr(0, std::min(value.find(" #"), value.find(" ;"))));
}

// The file that Amazon's console offers for download has a row of headings and a row of values.
Credentials from_table(std::string_view rest) {
  const std::string headings_line = text::lower_case(text::take_until(rest, '\n'));
  std::string_view headings = headings_line, values = text::take_until(rest, '\n');
  Credentials found;
  while (!headings.empty()) {
    const std::string_view heading = bare_value(text::take_until(headings, ','));
    const std::string_view value = bare_value(text::take_until(values, ','));
    if (heading == "access key id") found.access_key = value;
    if (heading == "secret access key") found.secret_key = value;
  }
  return found;
}

Credentials from_profiles(std::string_view rest) {
  std::map<std::string, Credentials> profiles;
  std::string profile = "default";
  while (!rest.empty()) {
    std::string_view line = without_blanks(text::take_until(rest, '\n'));
    if (text::skip(line, '[')) profile = without_blanks(text::take_until(line, ']'));
    if (line.starts_with("export ")) line.remove_prefix(7);
    const std::string name = text::lower_case(without_blanks(text::take_until(line, '=')));
    if (name == "aws_access_key_id") profiles[profile].access_key = bare_value(line);
    if (name == "aws_secret_access_key") profiles[profile].secret_key = bare_value(line);
    if (name == "aws_session_token") profiles[profile].session_token = bare_value(line);
  }
  return profiles.size() == 1 ? profiles.begin()->second : profiles["default"];
}

Status check_fits_in_headers(const Credentials& keys) {
  const std::string in_headers = keys.access_key + keys.session_token;
  if (std::any_of(in_headers.begin(), in_headers.end(), [](unsigned char c) { return c <= ' ' || c >= 0x7f; }))
    return Error{Code::invalid, "expected an access key and a token in ASCII, without spaces"};
  return Ok{};
}

}  // namespace

Result<Credentials> parse_credentials(std::string_view text) {
  const auto lines = text::read_whole(text, "the file");
  if (!lines) return Error{Code::invalid, "expected text in UTF-8 or UTF-16"};
  Credentials found = from_profiles(*lines);
  if (found.access_key.empty()) found = from_table(*lines);
  if (found.access_key.empty() || found.secret_key.empty())
    return Error{Code::invalid,
                 "expected the lines aws_access_key_id = ... and aws_secret_access_key = ..., under [default] if there "
                 "are several profiles"};
  TRY(check_fits_in_headers(found));
  return found;
}

Result<ExpiringCredentials> parse_process_output(std::string_view output) {
  json::Reader reader;
  std::vector<json::Field> fields;
  std::map<std::string_view, std::string> members;
  if (reader.read(output, fields))
    for (const json::Field& field : fields)
      if (field.value.kind != json::Kind::null) members[field.name] = field.value.text;
  ExpiringCredentials found{{members["AccessKeyId"], members["SecretAccessKey"], members["SessionToken"]}};
  if (members["Version"] != "1" || found.keys.access_key.empty() || found.keys.secret_key.empty())
    return Error{Code::invalid, R"(expected a JSON object with "Version": 1, AccessKeyId and SecretAccessKey)"};
  TRY(check_fits_in_headers(found.keys));
  if (members["Expiration"].empty()) return found;
  const auto expires = text::parse_iso8601(members["Expiration"]);
  if (!expires) return Error{Code::invalid, "Expiration: expected a time such as 2026-12-17T09:30:00Z"};
  found.expires = expires->wall();
  return found;
}

Result<Credentials> read_credentials(const std::string& path) {
  const auto text = TAKE(io::read_file(path));
  auto parsed = parse_credentials(text);
  if (!parsed) return Error{Code::invalid, fmt::format("{}: {}", path, parsed.error().what)};
  return parsed;
}

}  // namespace edgelog::bucket
