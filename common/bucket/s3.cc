#include "common/bucket/s3.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/io/loop.h"
#include "common/text/numbers.h"

namespace edgelog::bucket {
namespace {

constexpr int empty_pages_max = 100'000;

Info info_in(const Reply& reply, std::string_view key) {
  return {std::string(key), text::number_in<std::uint64_t>(reply.header("content-length")),
          bare_etag(reply.header("etag")), reply.time_in("last-modified")};
}

}  // namespace

Answer<Reply> S3::send_put(std::string_view key, std::string_view bytes, const Condition& condition, TagForm form,
                           const Limits& limits) {
  // Every store checks Content-MD5, but not all check the SHA-256. The signature covers the MD5.
  Pairs headers{{"content-md5", md5_base64(bytes)}, {"content-type", "application/octet-stream"}};
  if (condition.absent) headers.emplace_back("if-none-match", "*");
  if (const std::string tag = bare_etag(condition.etag); !condition.etag.empty())
    headers.emplace_back("if-match", form == TagForm::bare ? tag : fmt::format("\"{}\"", tag));
  auto reply = call({"PUT", target_of(key), std::move(headers)}, key, bytes, limits);
  if (reply && !condition.etag.empty()) tag_form_ = form == TagForm::bare ? form : TagForm::quoted;
  return reply;
}

Answer<std::string> S3::put(std::string_view key, std::string_view bytes, const Condition& condition,
                            const Limits& limits) {
  TRY(check_key(key));
  const TagForm form = tag_form_;
  auto reply = send_put(key, bytes, condition, form, limits);
  if (reply.failed_with(Kind::condition_failed) && !condition.etag.empty() && form == TagForm::unknown)
    if (auto bare = send_put(key, bytes, condition, TagForm::bare, limits); !bare.failed_with(Kind::refused))
      reply = std::move(bare);
  if (reply.failed_with(Kind::missing)) return Failure{Kind::condition_failed, reply.error().cause};
  // SeaweedFS takes a put into a missing bucket for an attempt to create it, and denies that.
  if (reply.failed_with(Kind::wrong_keys))
    if (const auto listed = list(key, "", limits); listed.failed_with(Kind::missing_bucket)) return listed.error();
  if (!reply) return reply.error();
  std::string etag = bare_etag(reply->header("etag"));
  if (etag.empty()) return not_s3("PUT", key, "has no ETag");
  return etag;
}

Answer<Object> S3::get(std::string_view key, std::optional<Range> range, const Limits& limits) {
  TRY(check_key(key));
  Pairs headers;
  if (range) {
    ASSERT(range->length > 0);
    constexpr std::uint64_t far = std::uint64_t{1} << 61;
    range = Range{std::min(range->offset, far), std::min(range->length, far)};
    headers.emplace_back("range", fmt::format("bytes={}-{}", range->offset, range->offset + range->length - 1));
  }
  auto reply = TAKE(call({"GET", target_of(key), std::move(headers)}, key, {}, limits));
  if (reply.status == 416) return beyond_the_end(key, range ? range->offset : 0, limits);
  Object object{std::move(reply.body), info_in(reply, key)};
  object.info.size = object.bytes.size();
  if (!range) return object;
  const std::string sent = reply.header("content-range");
  if (sent.empty()) {  // The store ignored the range.
    if (reply.status != 200) return not_s3("GET", key, "does not say which bytes it holds");
    object.bytes = object.bytes.substr(std::min(range->offset, object.info.size), range->length);
    return object;
  }
  object.info.size = text::number_in<std::uint64_t>(sent.substr(sent.find('/') + 1));
  if (!sent.starts_with(fmt::format("bytes {}-", range->offset)) || object.info.size < range->offset ||
      object.bytes.size() != std::min(range->length, object.info.size - range->offset))
    return not_s3("GET", key, "holds other bytes than those asked for");
  return object;
}

Answer<Info> S3::head(std::string_view key, const Limits& limits) {
  TRY(check_key(key));
  const auto reply = call({"HEAD", target_of(key), {}}, key, {}, limits);
  if (reply) return info_in(*reply, key);
  if (reply.failed_with(Kind::transient) || reply.failed_with(Kind::cancelled)) return reply.error();
  // An answer to HEAD has no body, so only a GET tells a missing object from a missing bucket.
  TRY(call({"GET", target_of(key), {{"range", "bytes=0-0"}}}, key, {}, limits));
  const auto again = call({"HEAD", target_of(key), {}}, key, {}, limits);
  if (again) return info_in(*again, key);
  return Failure{Kind::transient, again.error().cause};
}

// A store that passes many delete markers answers with a page that has no key, from which only its token leads on.
Answer<Page> S3::list(std::string_view prefix, std::string_view after, const Limits& limits) {
  std::string from = after.empty() ? "" : "&start-after=" + percent_encode(address_.prefix + std::string(after), false);
  for (int pages = 0; pages < empty_pages_max; ++pages) {
    const auto reply = TAKE(call({"GET", listing_target("list-type=2", prefix) + from, {}}, prefix, {}, limits));
    std::optional<Listing> listing = parse_listing(reply.body, address_.prefix);
    if (!listing) return not_s3("GET", prefix, "is no listing");
    // Callers remove what they find, so a key from outside the prefix must never reach them.
    std::erase_if(listing->page.objects, [&](const Info& info) { return !info.key.starts_with(prefix); });
    if (listing->token.empty() || !listing->page.objects.empty()) return std::move(listing->page);
    const std::string next = "&continuation-token=" + percent_encode(listing->token, false);
    if (std::exchange(from, next) == next) break;
  }
  return not_s3("GET", prefix, "is a listing without end");
}

Answer<Ok> S3::remove(std::string_view key, const Limits& limits) {
  TRY(check_key(key));
  const auto reply = call({"DELETE", target_of(key), {}}, key, {}, limits);
  if (!reply && !reply.failed_with(Kind::missing)) return reply.error();
  return Ok{};
}

std::string S3::target_of(std::string_view key) const {
  return fmt::format("{}/{}", address_.root, percent_encode(address_.prefix + std::string(key), true));
}

Failure S3::not_s3(std::string_view method, std::string_view key, std::string_view fault) const {
  return {Kind::refused, fmt::format("{} {}/{}: the answer {}", method, url(), key, fault),
          "check that endpoint is the address of an S3 service"};
}

std::string S3::bucket_target(std::string_view query) const {
  return fmt::format("{}?{}", address_.root.empty() ? "/" : address_.root, query);
}

std::string S3::listing_target(std::string_view query, std::string_view prefix) const {
  return bucket_target(query) + "&prefix=" + percent_encode(address_.prefix + std::string(prefix), false);
}

Answer<Object> S3::beyond_the_end(std::string_view key, std::uint64_t offset, const Limits& limits) {
  auto info = TAKE(head(key, limits));
  if (info.size > offset) return Failure{Kind::transient, fmt::format("GET {}/{}: the object changed", url(), key)};
  return Object{"", std::move(info)};
}

Answer<Reply> S3::call(Request request, std::string_view key, std::string_view body, const Limits& limits) {
  const auto keys = TAKE(keys_.keys(limits));
  request.headers.emplace_back("host", address_.origin.substr(address_.origin.find("//") + 2));
  const bool signs_body = body.empty() || request.method == "POST";
  sign(request, signs_body ? sha256_hex(body) : "UNSIGNED-PAYLOAD", keys, settings_.region, io::wall_now());
  Reply reply = transport_.exchange(request, body, limits);
  // Some stores name a version of each upload although they keep none, so only a delete marker is proof.
  if (reply.header("x-amz-delete-marker") == "true") has_versioning_ = true;
  const bool answered = reply.status / 100 == 2 || (reply.status == 416 && request.method == "GET");
  if (reply.problem == Reply::Problem::none && answered) return reply;
  Failure failure = failure_of(reply, fmt::format("{} {}/{}", request.method, url(), key), settings_, io::wall_now());
  if (failure.kind == Kind::wrong_keys) keys_.refused();
  return failure;
}

std::shared_ptr<Bucket> make_s3(const Settings& settings, S3Address address) {
  return std::make_shared<S3>(settings, std::move(address));
}

}  // namespace edgelog::bucket
