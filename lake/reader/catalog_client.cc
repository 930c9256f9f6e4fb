#include "lake/reader/catalog_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/bucket/transport.h"
#include "common/curl/handle.h"
#include "common/json/object.h"
#include "common/net/rehearsal.h"
#include "common/text/base64.h"
#include "common/text/host.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "lake/reader/offers.h"
#include "lake/rows/fixed_columns.h"
#include "ops/model/format.h"

namespace edgelog::ops {
namespace {

// A catalog that hangs must not hold up the events of the log for long.
constexpr Duration first_answer_timeout = seconds(5), file_timeout = seconds(60);

class CatalogBucket final : public bucket::Bucket {
 public:
  CatalogBucket(const std::string& origin, std::string_view path, const std::string& lake,
                const io::KafkaSecurity& security)
      : origin_(origin), root_(fmt::format("{}{}/", path, lake)), transport_(origin, security.tls.ca_file) {
    if (!security.login) return;
    const auto& [mechanism, user, password] = *security.login;
    const std::string both = bucket::percent_encode(user, false) + ':' + password;
    headers_ = {{"Authorization", "Basic " + text::base64(as_bytes(both))}, {mechanism_header, mechanism}};
  }

  bucket::Answer<bucket::Object> get(std::string_view key, std::optional<bucket::Range> range,
                                     const bucket::Limits& limits) override {
    std::string target = bucket::percent_encode(root_ + std::string(key), true);
    if (range) target += fmt::format("?offset={}&length={}", range->offset, range->length);
    return request(target, limits);
  }
  bucket::Answer<bucket::Page> list(std::string_view prefix, std::string_view after,
                                    const bucket::Limits& limits) override {
    const auto answer =
        TAKE(request(fmt::format("{}?prefix={}&after={}", bucket::percent_encode(root_, true),
                                 bucket::percent_encode(prefix, false), bucket::percent_encode(after, false)),
                     limits));
    std::string_view lines = answer.bytes;
    bucket::Page page{{}, std::string(text::take_until(lines, '\n'))};
    while (!lines.empty()) {
      const auto size = text::number_in<std::uint64_t>(text::take_until(lines, ' '));
      page.objects.push_back({std::string(text::take_until(lines, '\n')), size, ""});
      if (!page.objects.back().key.starts_with(prefix))
        return failure("it has listed an object that was not asked for");
    }
    return page;
  }
  bucket::Answer<bucket::Info> head(std::string_view key, const bucket::Limits& limits) override {
    const auto page = TAKE(list(key, {}, limits));
    if (!page.objects.empty() && page.objects[0].key == key) return page.objects[0];
    return failure(std::string(key) + " is missing", bucket::Kind::missing);
  }
  const std::string& url() const override { return origin_; }

  bucket::Answer<std::string> put(std::string_view, std::string_view, const bucket::Condition&,
                                  const bucket::Limits&) override {
    return only_gets();
  }
  bucket::Answer<Ok> remove(std::string_view, const bucket::Limits&) override { return only_gets(); }

 private:
  bool is_copy() const { return root_.starts_with(copy_path); }
  bucket::Answer<bucket::Object> request(const std::string& target, const bucket::Limits& limits) {
    bucket::Reply reply = transport_.exchange({"GET", target, headers_}, {}, limits);
    if (reply.problem != bucket::Reply::Problem::none)
      return failure(reply.reason + "; `edgelog status` shows whether edgelog-connect runs, or is paused by a restore");
    if (reply.status == 200) return bucket::Object{std::move(reply.body), {}};
    const std::string told = json::Object::parse(reply.body).value_or(json::Object()).text("error", 500);
    if (!told.empty())
      return failure(told, is_copy() && reply.status == 404 ? bucket::Kind::missing : bucket::Kind::refused);
    if (is_copy()) return failure(fmt::format("it serves no copies (HTTP {}); upgrade that server", reply.status));
    return failure(
        fmt::format("it serves no union read (HTTP {}); set union_read = true in its [lake.NAME]", reply.status));
  }
  bucket::Failure failure(const std::string& why, bucket::Kind kind = bucket::Kind::refused) const {
    return {kind, printable(fmt::format("the lake's catalog {}: {}", origin_, why))};
  }
  bucket::Failure only_gets() const { return failure("it only serves files"); }

  const std::string origin_, root_;
  bucket::Pairs headers_;
  bucket::Transport transport_;
};

bool is_host_of_broker(const Cluster& cluster, const std::string& host) {
  return std::ranges::any_of(cluster.brokers(), [&](const auto& broker) {
    return host == broker.second.host || host == '[' + broker.second.host + ']';
  });
}

// A rehearsal would otherwise show the original's history as its own. Its own catalog is paused.
Status check_not_original(const std::string& url) {
  std::string host = curl::url_part(url, CURLUPART_HOST);
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  if (io::restored_host(host) == io::RestoredHost::none) return Ok{};
  return Error{Code::locked, "the lake's catalog at " + io::refusal_in_rehearsal(host)};
}

// An announcement vouches for nothing. The brokers' addresses do, and their CA, against which HTTPS is checked.
Status check_announced(const Cluster& cluster, const std::string& url) {
  const bool is_encrypted = url.starts_with("https://");
  const bool is_origin = url.find_first_of("/?#@", sizeof "https://") == std::string::npos;
  if (!is_origin || !(is_encrypted || url.starts_with("http://")))
    return Error{Code::invalid, printable(url) + " is not the address of a catalog"};
  const io::KafkaSecurity& security = cluster.options().security;
  const std::string host = curl::url_part(url, CURLUPART_HOST);
  const bool is_near = text::is_loopback(host) || is_host_of_broker(cluster, host);
  const bool is_anonymous = !security.login && security.tls.certificate_file.empty();
  if (is_near && (is_encrypted || is_anonymous)) return Ok{};
  return Error{Code::denied,
               printable(fmt::format("the announced catalog {} is not trusted and gets no password, since it {}; ask "
                                     "your administrator for the catalog's address, and set EDGELOG_CATALOG to that",
                                     url, is_near ? "lacks TLS" : "is not on a broker's host"))};
}

Result<TableView> read_view(const lake::Folder& folder, const Uuid& topic_id) {
  const auto answer = TAKE(folder.get(std::string(view_prefix) + text::hex(as_text(topic_id))));
  auto view = decode_view(answer);
  if (!view) return Error{Code::corrupt, folder.url("") + ": " + view.error().what};
  const lake::Columns fixed = lake::fixed_columns();
  if (std::ranges::mismatch(fixed, view->metadata.columns).in1 != fixed.end())
    return Error{Code::corrupt, folder.url("") + " is not the table of a topic"};
  return view;
}

Result<RemoteTable> open_table_at(const Cluster& cluster, const std::string& url, const std::string& lake,
                                  const Topic& topic) {
  const auto catalog = std::make_shared<CatalogBucket>(url, union_path, lake, cluster.options().security);
  lake::Folder folder{catalog.get(), lake::topic_prefix(topic.name), {first_answer_timeout}};
  TRY(folder.get(newest_version_name));  // Unlike the view, it is quick however large the table is.
  folder.limits.timeout = file_timeout;
  auto view = TAKE(read_view(folder, topic.id));
  return RemoteTable{std::move(view), catalog, folder};
}

template <class Opened>
Result<Opened> open_at_trusted(const Cluster& cluster, const std::string& lake, const std::vector<std::string>& urls,
                               const std::function<Result<Opened>(const std::string& url)>& open_at) {
  if (lake.find('/') != std::string::npos || lake == "..")  // It would lead the login to another path of that host.
    return Error{Code::invalid, printable(lake) + " is not the name of a lake; check who may write " + lakes_topic};
  std::vector<std::string> tried = urls;
  const char* const variable = std::getenv("EDGELOG_CATALOG");
  std::string trusted = variable != nullptr ? variable : "";
  if (trusted.ends_with('/')) trusted.pop_back();
  std::erase(tried, trusted);
  if (!trusted.empty()) tried.insert(tried.begin(), trusted);

  std::optional<Error> first_error;
  for (const std::string& url : tried) {
    Status allowed = check_not_original(url);
    if (allowed && url != trusted) allowed = check_announced(cluster, url);
    auto opened = allowed ? open_at(url) : allowed.error();
    if (opened) return opened;
    if (!first_error) first_error = opened.error();
  }
  return first_error.value_or(Error{Code::not_found, "the lake " + printable(lake) + " names no catalog"});
}

}  // namespace

Result<RemoteTable> open_remote_table(const Cluster& cluster, const std::string& lake,
                                      const std::vector<std::string>& urls, const Topic& topic) {
  return open_at_trusted<RemoteTable>(cluster, lake, urls,
                                      [&](const std::string& url) { return open_table_at(cluster, url, lake, topic); });
}

Result<std::shared_ptr<bucket::Bucket>> open_remote_lake(const Cluster& cluster, const std::string& lake,
                                                         const std::vector<std::string>& urls) {
  using Store = std::shared_ptr<bucket::Bucket>;
  return open_at_trusted<Store>(cluster, lake, urls, [&](const std::string& url) -> Result<Store> {
    const Store catalog = std::make_shared<CatalogBucket>(url, copy_path, lake, cluster.options().security);
    TRY(catalog->list("erasures/", {}, {file_timeout}));
    return catalog;
  });
}

}  // namespace edgelog::ops
