#include "lake/catalog/lake_copies.h"

#include <fmt/format.h>

#include "common/text/strings.h"
#include "lake/catalog/union_reads.h"
#include "lake/reader/catalog_client.h"

namespace edgelog::catalog {

http::Answer LakeCopies::serve(const http::Request& request) { return answer_with(read(request)); }

// Code::not_found means only that the object is missing, since the copy acts on that.
Result<std::string> LakeCopies::read(const http::Request& request) {
  const auto permit = TAKE(rights_.admit_administrator(request));
  std::string_view key = request.rest;
  if (text::take_until(key, '/') != lake_) return Error{Code::denied, "it serves another lake"};
  if (key.empty()) return list(request);
  if (!bucket::is_valid_key(key)) return Error{Code::denied, "expected the key of an object"};
  std::string_view path = key;
  const TableName table{std::string(text::take_until(path, '/')), std::string(text::take_until(path, '/'))};
  if (table.space == topics_space) reads_.note(request, permit.user, table, "copies the files of");
  auto object = TAKE(store_.get(key, {}, limits_));
  return std::move(object.bytes);
}

Result<std::string> LakeCopies::list(const http::Request& request) {
  const std::string_view prefix = request.parameter("prefix");
  if (!bucket::is_valid_key(std::string(prefix) + "rest")) return Error{Code::denied, "expected the start of a key"};
  const auto page = store_.list(prefix, request.parameter("after"), limits_);
  if (!page) return Error{Code::io, page.error().text()};
  std::string lines = page->next + '\n';
  for (const bucket::Info& object : page->objects) lines += fmt::format("{} {}\n", object.size, object.key);
  return lines;
}

}  // namespace edgelog::catalog
