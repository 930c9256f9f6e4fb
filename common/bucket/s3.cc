// A bucket behind the S3 protocol.
#include <fmt/format.h>

#include <algorithm>

#include "common/bucket/adapters.h"
#include "common/bucket/s3_replies.h"
#include "common/io/loop.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"

namespace edgelog::bucket {
namespace {

class S3 final : public Bucket {
 public:
  S3(const Settings& settings, S3Address address)
      : settings_(settings), address_(std::move(address)), transport_(address_.origin, settings.ca_file) {}

  Answer<std::string> put(std::string_view key, std::string_view bytes, const Condition& condition,
                          const Limits& limits) override {
    TRY(check_key(key));
    // Every store checks Content-MD5, but not all check the SHA-256. The signature covers the MD5.
    Pairs headers{{"content-md5", md5_base64(bytes)}, {"content-type", "application/octet-stream"}};
    if (condition.absent) headers.emplace_back("if-none-match", "*");
    if (!condition.etag.empty()) headers.emplace_back("if-match", fmt::format("\"{}\"", bare_etag(condition.etag)));
    const auto reply = call({"PUT", target_of(key), std::move(headers)}, key, bytes, limits);
    if (reply.failed_with(Kind::missing)) return Failure{Kind::condition_failed, reply.error().cause};
    // SeaweedFS takes a put into a missing bucket for an attempt to create it, and denies that.
    if (reply.failed_with(Kind::wrong_keys))
      if (const auto listed = list(key, "", limits); listed.failed_with(Kind::missing_bucket)) return listed.error();
    if (!reply) return reply.error();
    std::string etag = bare_etag(reply->header("etag"));
    if (etag.empty()) return not_s3("PUT", key, "has no ETag");
    return etag;
  }

  Answer<Object> get(std::string_view key, std::optional<Range> range, const Limits& limits) override {
    TRY(check_key(key));
    Pairs headers;
    if (range) {
      ASSERT(range->length > 0);
      constexpr std::uint64_t far = std::uint64_t{1} << 61;
      range = Range{std::min(range->offset, far), std::min(range->length, far)};
      headers.emplace_back("range", fmt::format("bytes={}-{}", range->offset, range->offset + range->length - 1));
    }
    auto reply = call({"GET", target_of(key), std::move(headers)}, key, {}, limits);
    if (!reply) return reply.error();
    if (reply->status == 416) return beyond_the_end(key, range ? range->offset : 0, limits);
    Object object{std::move(reply->body), info_in(*reply, key)};
    object.info.size = object.bytes.size();
    if (!range) return object;
    const std::string sent = reply->header("content-range");
    if (sent.empty()) {  // The store ignored the range.
      if (reply->status != 200) return not_s3("GET", key, "does not say which bytes it holds");
      object.bytes = object.bytes.substr(std::min(range->offset, object.info.size), range->length);
      return object;
    }
    object.info.size = text::number_in<std::uint64_t>(sent.substr(sent.find('/') + 1));
    if (!sent.starts_with(fmt::format("bytes {}-", range->offset)) || object.info.size < range->offset ||
        object.bytes.size() != std::min(range->length, object.info.size - range->offset))
      return not_s3("GET", key, "holds other bytes than those asked for");
    return object;
  }

  Answer<Info> head(std::string_view key, const Limits& limits) override {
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

  Answer<Page> list(std::string_view prefix, std::string_view after, const Limits& limits) override {
    std::string target = fmt::format("{}?list-type=2&prefix={}", address_.root.empty() ? "/" : address_.root,
                                     percent_encode(address_.prefix + std::string(prefix), false));
    if (!after.empty()) target += "&start-after=" + percent_encode(address_.prefix + std::string(after), false);
    const auto reply = call({"GET", std::move(target), {}}, prefix, {}, limits);
    if (!reply) return reply.error();
    std::optional<Page> parsed = parse_listing(reply->body, address_.prefix);
    if (!parsed) return not_s3("GET", prefix, "is no listing");
    // Callers remove what they find, so a key from outside the prefix must never reach them.
    std::erase_if(parsed->objects, [&](const Info& info) { return !info.key.starts_with(prefix); });
    return std::move(*parsed);
  }

  Answer<Ok> remove(std::string_view key, const Limits& limits) override {
    TRY(check_key(key));
    const auto reply = call({"DELETE", target_of(key), {}}, key, {}, limits);
    if (!reply && !reply.failed_with(Kind::missing)) return reply.error();
    return Ok{};
  }

  const std::string& url() const override { return address_.url; }

 private:
  std::string target_of(std::string_view key) const {
    return fmt::format("{}/{}", address_.root, percent_encode(address_.prefix + std::string(key), true));
  }

  Failure not_s3(std::string_view method, std::string_view key, std::string_view fault) const {
    return {Kind::refused, fmt::format("{} {}/{}: the answer {}", method, url(), key, fault),
            "check that endpoint is the address of an S3 service"};
  }

  static Info info_in(const Reply& reply, std::string_view key) {
    return {std::string(key), text::number_in<std::uint64_t>(reply.header("content-length")),
            bare_etag(reply.header("etag")), reply.time_in("last-modified")};
  }

  Answer<Object> beyond_the_end(std::string_view key, std::uint64_t offset, const Limits& limits) {
    auto info = head(key, limits);
    if (!info) return info.error();
    if (info->size > offset) return Failure{Kind::transient, fmt::format("GET {}/{}: the object changed", url(), key)};
    return Object{"", std::move(*info)};
  }

  // The file is small, and reading it costs far less than a request. While it is being rewritten, the last keys serve.
  Answer<Credentials> credentials() {
    auto read = read_credentials(settings_.credentials_file);
    const std::lock_guard lock(mutex_);
    if (read) credentials_ = std::move(*read);
    if (credentials_) return *credentials_;
    return Failure{Kind::wrong_keys, "credentials_file: " + read.error().what};
  }

  Answer<Reply> call(Request request, std::string_view key, std::string_view body, const Limits& limits) {
    const auto keys = credentials();
    if (!keys) return keys.error();
    request.headers.emplace_back("host", address_.origin.substr(address_.origin.find("//") + 2));
    sign(request, body.empty() ? sha256_hex("") : "UNSIGNED-PAYLOAD", *keys, settings_.region, io::wall_now());
    Reply reply = transport_.exchange(request, body, limits);
    const bool answered = reply.status / 100 == 2 || (reply.status == 416 && request.method == "GET");
    if (reply.problem == Reply::Problem::none && answered) return reply;
    return failure_of(reply, fmt::format("{} {}/{}", request.method, url(), key), settings_, io::wall_now());
  }

  const Settings settings_;
  const S3Address address_;
  Transport transport_;
  std::mutex mutex_;
  std::optional<Credentials> credentials_;
};

}  // namespace

std::shared_ptr<Bucket> make_s3(const Settings& settings, S3Address address) {
  return std::make_shared<S3>(settings, std::move(address));
}

}  // namespace edgelog::bucket
