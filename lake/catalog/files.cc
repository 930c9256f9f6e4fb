#include "lake/catalog/files.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "common/base/log.h"
#include "common/bucket/signature.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/iceberg/metadata.h"

namespace edgelog::catalog {
namespace {

constexpr std::uint64_t piece_bytes = 1 << 20;

// Reads "bytes=5-9", "bytes=5-" or "bytes=-5". Nothing if the range is malformed or outside the file.
std::optional<bucket::Range> range_within(std::string_view header, std::uint64_t size) {
  if (text::take_until(header, '=') != "bytes" || header.find('-') == std::string_view::npos) return std::nullopt;
  const std::string_view before = text::take_until(header, '-');
  const auto first = text::to_number<std::uint64_t>(before), last = text::to_number<std::uint64_t>(header);
  if (size == 0 || (!first && !before.empty()) || (!last && !header.empty())) return std::nullopt;
  if (!first) {
    const std::uint64_t tail = std::min(last.value_or(0), size);
    return tail > 0 ? std::optional(bucket::Range{size - tail, tail}) : std::nullopt;
  }
  if (*first >= size || (last && *last < *first)) return std::nullopt;
  return bucket::Range{*first, std::min(last.value_or(size), size - 1) - *first + 1};
}

http::Answer failure_of_store(const bucket::Failure& failure) {
  if (failure.kind == bucket::Kind::missing)
    return s3_error(404, "NoSuchKey", "This file was merged or has expired. Run the query again.");
  LOG(warning, "catalog: {}", failure.text());
  return s3_error(503, "ServiceUnavailable",
                  "The lake's storage does not answer. The log of edgelog-connect says why.");
}

// Newer versions of clang reject fmt/chrono.h as Debian 13 ships it.
std::string http_date(WallMillis at) {
  const std::time_t second = at.value() / 1000;
  std::tm parts{};
  ::gmtime_r(&second, &parts);
  std::array<char, 64> date{};
  return {date.data(), std::strftime(date.data(), date.size(), "%a, %d %b %Y %H:%M:%S GMT", &parts)};
}

// The head of the answer, and the part of the file that it announces.
std::pair<http::Answer, bucket::Range> answer_for_range(const http::Request& request, const bucket::Info& file) {
  http::Answer answer{200,
                      "application/octet-stream",
                      "",
                      {{"Accept-Ranges", "bytes"},
                       {"ETag", fmt::format("\"{}\"", file.etag)},
                       {"Last-Modified", http_date(file.modified)}}};
  if (request.header("range").empty()) return {answer, {0, file.size}};
  const auto range = range_within(request.header("range"), file.size);
  if (!range) return {s3_error(416, "InvalidRange", "Expected one range of bytes within the file."), {}};
  answer.status = 206;
  answer.headers.emplace_back(
      "Content-Range", fmt::format("bytes {}-{}/{}", range->offset, range->offset + range->length - 1, file.size));
  return {answer, *range};
}

}  // namespace

std::string served_location(const std::string& location, const TableName& table) {
  if (location.starts_with("s3://")) return location;
  const std::size_t root_size = location.size() - std::min(location.size(), table.prefix().size() + 1);
  std::string root = "s3://lake/" + bucket::sha256_hex(location.substr(0, root_size));
  root.resize(root_size, '0');
  if (root.ends_with('/')) root.back() = 's';
  return root + "/" + table.prefix();
}

std::string replace_all(std::string text, std::string_view from, std::string_view to) {
  for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size())
    text.replace(at, from.size(), to);
  return text;
}

http::Answer s3_error(int status, std::string_view code, std::string_view message) {
  return {status, "application/xml",
          fmt::format(R"(<?xml version="1.0" encoding="UTF-8"?><Error><Code>{}</Code><Message>{}</Message></Error>)",
                      code, http::escape_html(message))};
}

http::Answer serve_file(const http::Request& request, const Tokens& tokens, bucket::Bucket& store,
                        const bucket::Limits& limits, WallMillis now, Reads& reads) {
  const bucket::Request wire{request.method,
                             request.raw_path + (request.raw_query.empty() ? "" : "?" + request.raw_query),
                             {request.headers.begin(), request.headers.end()}};
  const auto grant = tokens.grant_of(bucket::claimed_access_key(wire));
  if (!grant)
    return s3_error(403, "InvalidAccessKeyId", "Files need the keys that the catalog gives out with their table.");
  if (const auto verified = bucket::verify(wire, grant->keys, now); !verified)
    return verified.failed_with(bucket::Kind::clock_skew)
               ? s3_error(403, "RequestTimeTooSkewed", "Your clock is more than 15 minutes from the server's.")
               : s3_error(403, "SignatureDoesNotMatch", "The signature does not match.");
  const std::string location = lake::location_of(store, grant->table.prefix()),
                    served = served_location(location, grant->table);
  const std::string folder = served.substr(sizeof "s3:/" - 1) + "/";
  const std::string key =
      request.path.starts_with(folder) ? grant->table.prefix() + "/" + request.path.substr(folder.size()) : "";
  if (!bucket::is_valid_key(key)) return s3_error(403, "AccessDenied", "These keys read the files of one table only.");

  const auto file = store.head(key, limits);
  if (!file) return failure_of_store(file.error());
  reads.note(request, grant->token_name, grant->table, "reads files of");
  auto [answer, range] = answer_for_range(request, *file);
  if (range.length == 0) return answer;
  if (served != location && request.method == "GET" && key.starts_with(grant->table.prefix() + "/metadata/")) {
    auto whole = store.get(key, {}, limits);
    if (!whole) return failure_of_store(whole.error());
    if (whole->bytes.size() != file->size) return s3_error(503, "SlowDown", "The file has just changed. Try again.");
    answer.body = replace_all(std::move(whole->bytes), location, served).substr(range.offset, range.length);
    return answer;
  }
  answer.stream_bytes = range.length;
  answer.stream = [&store, key, limits, wanted = range](std::uint64_t sent) {
    auto piece =
        store.get(key, bucket::Range{wanted.offset + sent, std::min(piece_bytes, wanted.length - sent)}, limits);
    return piece ? std::move(piece->bytes) : std::string();
  };
  return answer;
}

}  // namespace edgelog::catalog
