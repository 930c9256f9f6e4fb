#include "lake/catalog/union_reads.h"

#include "common/base/log.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/iceberg/table.h"
#include "lake/reader/catalog_client.h"

namespace edgelog::catalog {
namespace {

constexpr std::uint64_t union_answer_bytes_max = 64 << 20;

int status_of(Code code) {
  switch (code) {
    case Code::unauthenticated: return 401;
    case Code::denied: return 403;
    case Code::not_found: return 404;
    case Code::full: return 429;
    default: return 503;
  }
}

// The cause may name the bucket and its server, which are not the reader's business.
Error storage_error(const std::string& cause) {
  LOG(warning, "catalog: {}", cause);
  return {Code::io, "its storage cannot be read; the log of edgelog-connect says why"};
}

}  // namespace

UnionReads::UnionReads(const lake::Settings& lake, bucket::Bucket& store, bucket::Limits limits,
                       ops::ClusterOptions own_login, Reads& reads)
    : lake_(lake), store_(store), limits_(limits), rights_(std::move(own_login)), reads_(reads) {
  for (const std::string& topic : lake.topics) eras_.try_emplace(topic);
}

http::Answer UnionReads::serve(const http::Request& request) { return answer_with(read(request)); }

http::Answer answer_with(Result<std::string> bytes) {
  if (!bytes) return http::error(status_of(bytes.error().code), bytes.error().what);
  return {200, "application/octet-stream", std::move(*bytes)};
}

Result<std::string> UnionReads::read(const http::Request& request) {
  std::string_view path = request.rest;
  if (text::take_until(path, '/') != lake_.name) return Error{Code::not_found, "it serves another lake"};
  const std::string key(path);
  const TableName table{std::string(text::take_until(path, '/')), std::string(text::take_until(path, '/'))};
  if (!bucket::is_valid_key(key) || table.space != topics_space || !table.is_valid())
    return Error{Code::not_found, "expected a file of a topic's table"};

  const auto permit = TAKE(rights_.admit(request, table.name));
  if (!lake_.lists(table.name)) return Error{Code::not_found, "it does not keep this topic"};
  reads_.note(request, permit.user, table, "reads files of");
  if (path == ops::newest_version_name) {
    const auto newest = TAKE(read_newest(table.name));
    return std::to_string(newest.version);
  }
  if (path.starts_with(ops::view_prefix)) return read_view(request, table.name, path.substr(ops::view_prefix.size()));
  if (!path.starts_with("data/")) return Error{Code::denied, "a union read gets only the table's data files"};
  TRY(check_era(request, table.name, std::string(path)));
  return read_file(request, key);
}

Result<lake::Metadata> UnionReads::read_newest(const std::string& topic) {
  auto newest = lake::load_newest(store_, lake::topic_prefix(topic), limits_);
  if (!newest && newest.error().code == Code::exists)  // An erasure commits many versions at once.
    newest = lake::load_newest(store_, lake::topic_prefix(topic), limits_);
  if (!newest) return storage_error(newest.error().what);
  const std::optional<lake::Version>& version = *newest;
  if (!version) return Error{Code::not_found, "it has no table of this topic yet; `edgelog status` says why"};
  eras_.at(topic).store(version->metadata.progress.eras);
  return version->metadata;
}

// Reader and catalog must mean the same topic, or the reader would take another topic's files for its own.
Result<std::string> UnionReads::read_view(const http::Request& request, const std::string& topic,
                                          std::string_view topic_id) {
  auto permit = rights_.admit(request, topic);
  const auto is_of_other_topic = [&] { return permit && text::hex(as_text(permit->topic_id)) != topic_id; };
  if (is_of_other_topic()) {
    rights_.forget();
    permit = rights_.admit(request, topic);
  }
  if (!permit) return permit.error();
  if (is_of_other_topic()) return Error{Code::denied, "the topic was created again; try again"};

  auto metadata = TAKE(read_newest(topic));
  metadata.snapshots.erase(metadata.snapshots.begin(), metadata.snapshots.end() - 1);
  const auto contents = lake::Folder{&store_, lake::topic_prefix(topic), limits_}.read_contents(metadata);
  if (!contents) return storage_error(contents.error().what);
  return ops::encode_view(ops::view_for_topic(permit->topic_id, std::move(metadata), *contents));
}

// Before it refuses, it asks the table and the log again, since the topic may just have changed.
Status UnionReads::check_era(const http::Request& request, const std::string& topic, const std::string& file) {
  const auto is_of_topic = [&] {
    const auto permit = rights_.admit(request, topic);
    return permit && eras_.at(topic).load().has_file(permit->topic_id, lake::stored_ms_of({.name = file}));
  };
  if (is_of_topic()) return Ok{};
  TRY(read_newest(topic));
  rights_.forget();
  if (is_of_topic()) return Ok{};
  return Error{Code::denied, "this file belongs to an earlier topic of the same name"};
}

Result<std::string> UnionReads::read_file(const http::Request& request, const std::string& key) {
  const auto offset = text::number_in<std::uint32_t>(request.parameter("offset"));
  const auto length = text::number_in(request.parameter("length"), union_answer_bytes_max);
  const bucket::Range range{offset, std::clamp<std::uint64_t>(length, 1, union_answer_bytes_max)};
  auto object = store_.get(key, range, limits_);
  if (object.failed_with(bucket::Kind::missing))
    return Error{Code::not_found,
                 "a file was replaced while it was read; try again, and see `edgelog status` if that lasts"};
  if (!object) return storage_error(object.error().text());
  return std::move(object->bytes);
}

}  // namespace edgelog::catalog
