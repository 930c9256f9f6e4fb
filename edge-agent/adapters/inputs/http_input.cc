#include "edge-agent/adapters/inputs/http_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <nlohmann/json.hpp>

#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/io/process.h"
#include "common/text/host.h"
#include "common/uplink/names.h"
#include "edge-agent/adapters/inputs/posted_body.h"
#include "edge-agent/core/refusals.h"
#include "edge-agent/mapping/gap_record.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t http_threads_max = 128, http_connections_max = 4096;
constexpr std::size_t refused_bodies_max = 128, remembered_refusals_max = 16;
constexpr int status_key_reused = 422, status_unavailable = 503;
constexpr Duration upload_timeout = seconds(60), http_problem_lasts = seconds(15);
// A post that crosses our closing is lost to a device that never retries. So this is longer than clients keep idle
// connections (Go: 90 s), and no interval at which devices like to post.
constexpr Duration http_idle_timeout = seconds(137);

std::string_view topic_of_path(std::string_view path) {
  while (path.starts_with('/')) path.remove_prefix(1);
  while (path.ends_with('/')) path.remove_suffix(1);
  return path.empty() ? line_topic : path;
}

// The content is hashed after decoding, since a retry may use another multipart boundary.
Receipt receipt_for(std::string_view input, std::string_view topic, std::string_view key,
                    std::span<const Payload> payloads) {
  if (key.size() > 2 && key.starts_with('"') && key.ends_with('"')) key = key.substr(1, key.size() - 2);
  std::uint64_t content = 0;
  for (const Payload& payload : payloads) content = 31 * content + fnv1a(as_text(payload.bytes));
  return {uplink::sha256_prefix(fmt::format("{}\n{}\n{}", input, topic, key)),
          static_cast<std::uint32_t>(content ^ content >> 32)};
}

http::Answer answer_for(const Tally& tally, std::string_view refusal, std::size_t files_skipped) {
  http::Answer answer;
  answer.body = fmt::format(R"({{"stored":{},"repeated":{},"refused":{})", tally.stored, tally.repeated, tally.refused);
  if (tally.ignored > 0) answer.body += fmt::format(",\"ignored\":{}", tally.ignored);
  if (files_skipped > 0) answer.body += fmt::format(",\"files_skipped\":{}", files_skipped);
  if (tally.refused > 0 && refusal.empty()) refusal = "not the next number of this device";
  if (!refusal.empty()) append_json_string(answer.body += ",\"error\":", refusal);
  answer.body += "}\n";
  const bool too_large = refusal.starts_with(reason_too_large) || refusal.starts_with(refusals::event_too_large) ||
                         refusal.starts_with(refusals::larger_than_stream);
  if (tally.refused > 0) answer.status = too_large ? 413 : refusal == reason_no_rule ? 404 : 400;
  return answer;
}

}  // namespace

struct HttpInput::Post {
  std::string_view topic;
  PostedBody& body;
  std::string_view peer;
  std::optional<Receipt> receipt = {};
  std::uint64_t ticket = 0;
  http::Answer once_durable = {};
  std::promise<http::Answer> promise = {};

  // Wakes the server thread, which destroys this object.
  void answer(http::Answer with) { std::promise(std::move(promise)).set_value(std::move(with)); }
};

HttpInput::HttpInput(io::Loop& loop, HttpInputOptions options, Intake& intake, Driver& driver)
    : loop_(loop),
      options_(std::move(options)),
      intake_(intake),
      driver_(driver),
      rejections_(intake.options().input, options_.accept_get),
      server_(
          {.purpose = "input " + intake.options().input,
           .threads = http_threads_max,
           .connections_max = http_connections_max,
           .body_bytes_max = options_.body_bytes_max,
           .client_timeout = upload_timeout,
           .idle_timeout = http_idle_timeout,
           .certificate_file = options_.certificate_file,
           .key_file = options_.key_file,
           .rejected = [this](const auto& request, int status, auto why) { note_rejection(request, status, why); },
           .challenged = [this](const auto& request,
                                auto why) { rejections_.note_challenge(request, why, io::boottime_now()); },
           .body_refused = [this](const auto& request, const auto& refusal) { keep_refused_body(request, refusal); }}) {
  const auto handler = [this](const http::Request& request) { return handle(request); };
  for (const char* method : {"POST", "PUT"}) server_.route(method, "/*", handler, options_.login);
  if (options_.accept_get) server_.get("/*", handler, options_.login);
  driver_.add_input(intake_.options().identity, *this);
}

HttpInput::~HttpInput() {
  stop();
  for (Post* post : committing_) post->answer(http::unavailable("the agent stopped before the events were durable"));
  server_.stop();
  driver_.remove_input(intake_.options().identity);
}

Status HttpInput::start() {
  const std::uint64_t files = io::raise_open_files_limit();
  TRY(server_.start(options_.host, options_.port));
  const std::string& name = intake_.options().input;
  const bool tls = !options_.certificate_file.empty();
  LOG(info, "input {}: listening for {} on {}:{}", name, tls ? "HTTPS" : "HTTP", options_.host, server_.port());
  if (server_.connections_max() < http_connections_max)
    LOG(warning,
        "input {}: the limit of {} open files leaves room for {} connections; for more, raise LimitNOFILE or ulimit -n",
        name, files, server_.connections_max());
  if (text::is_loopback(options_.host)) return Ok{};
  if (options_.login.password.empty() && options_.login.token.empty())
    LOG(warning, "input {}: anyone who reaches the port can post events; set token_file, or user and password_file",
        name);
  else if (!tls)
    LOG(warning, "input {}: logins cross the network unencrypted; set certificate_file and key_file", name);
  return Ok{};
}

void HttpInput::stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  for (Post* post : std::exchange(arrived_, {})) queued_.push_back(post);
  for (Post* post : std::exchange(queued_, {})) post->answer(http::unavailable("the agent is stopping"));
}

void HttpInput::decode_by(std::vector<std::shared_ptr<const Mapping>> mappings) {
  const std::lock_guard lock(mutex_);
  mappings_ = std::move(mappings);
}

std::shared_ptr<const Mapping> HttpInput::mapping_of(std::string_view topic) {
  Captures captures;
  const std::lock_guard lock(mutex_);
  for (const auto& mapping : mappings_)
    if (mapping == mappings_.back() || mapping->match(topic, captures, true) != nullptr) return mapping;
  UNREACHABLE();
}

// The intake's options never change, so this thread may read them.
http::Answer HttpInput::handle(const http::Request& request) {
  const std::string_view topic = topic_of_path(request.path);
  Captures captures;
  if (options_.login.has_password()) rejections_.note_login(request.peer, io::boottime_now());
  if (request.method == "HEAD") return {};  // a device tests its settings
  const std::shared_ptr<const Mapping> mapping = mapping_of(topic);
  PostedBody body({intake_.options().message_bytes_max, options_.keep_files, mapping->match(topic, captures, true),
                   options_.keep_query, mapping->charset});
  if (const Status read = body.read(request); !read) body.refuse(request, read.error().what);
  if (body.payloads().empty()) return answer_for({}, {}, 0);  // an empty array
  Post post{topic, body, request.peer};
  if (const std::string_view key = request.header("idempotency-key"); !key.empty())
    post.receipt = receipt_for(intake_.options().identity, topic, key, body.payloads());
  auto answer = post.promise.get_future();
  if (!enqueue(post)) return http::unavailable("the agent is stopping");
  http::Answer result = answer.get();
  if (result.status == status_key_reused)
    note_rejection(request, result.status, "422 its Idempotency-Key was used for another body");
  if (request.method == "GET") result.headers.emplace_back("Cache-Control", "no-store");
  return result;
}

void HttpInput::note_rejection(const http::Request& request, int status, std::string_view why) {
  rejections_.note(request, status, why, io::boottime_now());
  if (status != status_unavailable) return;
  const std::lock_guard lock(mutex_);
  if (!stopped_) loop_.post([this] { note_unavailable("it has too many connections or large requests at once"); });
}

void HttpInput::keep_refused_body(const http::Request& request, const http::Answer& refusal) {
  const auto said = nlohmann::json::parse(refusal.body, nullptr, false);
  const std::size_t announced = std::strtoul(std::string(request.header("content-length")).c_str(), nullptr, 10);
  RefusedBody body{request.peer, std::string(topic_of_path(request.path)), said.value("error", ""),
                   request.body.substr(0, dead_letter_payload_max), std::max(announced, request.body.size())};
  const std::lock_guard lock(mutex_);
  if (stopped_ || refused_bodies_ == refused_bodies_max) return;
  ++refused_bodies_;
  loop_.post([this, refused = std::move(body)] { store_refused_body(refused); });
}

void HttpInput::store_refused_body(const RefusedBody& body) {
  {
    const std::lock_guard lock(mutex_);
    --refused_bodies_;
    if (stopped_) return;
  }
  // Without a beginning, a repeat cannot be told from another body of that size.
  if (driver_.disk_full() || (!body.beginning.empty() && std::ranges::count(last_refused_, body) > 0)) return;
  const Payload payloads[] = {{.bytes = as_bytes(body.beginning), .whole_bytes = body.bytes, .fault = body.reason}};
  if (intake_.deliver_request(body.topic, payloads, std::nullopt)) last_refused_.push_back(body);
  if (last_refused_.size() > remembered_refusals_max) last_refused_.pop_front();
  driver_.settle();
}

bool HttpInput::enqueue(Post& post) {
  const std::lock_guard lock(mutex_);
  if (stopped_) return false;
  arrived_.push_back(&post);
  if (arrived_.size() == 1) loop_.post([this] { take_arrived(); });
  return true;
}

void HttpInput::take_arrived() {
  {
    const std::lock_guard lock(mutex_);
    queued_.insert(queued_.end(), arrived_.begin(), arrived_.end());
    arrived_.clear();
  }
  const std::size_t before = committing_.size();
  for (; !queued_.empty() && (driver_.commit_fails() || !driver_.core().is_busy()); queued_.pop_front())
    take(*queued_.front());
  if (committing_.size() == before) return driver_.settle();
  driver_.when_durable(*this, last_ticket_);
  // Each post holds a thread until its commit, and without threads no other is read.
  if (!driver_.on_flash() || committing_.size() >= http_threads_max / 2) driver_.hurry();
}

// A repeat waits for a commit too: its first copy may not be durable yet.
void HttpInput::take(Post& post) {
  if (driver_.commit_fails()) return turn_away(post, "the agent's disk is full");
  const auto stored_content = post.receipt ? driver_.core().find_receipt(post.receipt->key) : std::nullopt;
  if (stored_content && *stored_content != post.receipt->content)
    return post.answer(http::error(status_key_reused,
                                   "this Idempotency-Key was used for another body; give each request its own key"));
  if (!intake_.deliver_request(post.topic, post.body.payloads(), post.receipt))
    return turn_away(post, driver_.disk_full() ? "the agent's disk is full"
                                               : "the agent's log is full until the cloud takes its events");
  post.once_durable = answer_for(intake_.tally(), intake_.refusal(), post.body.files_skipped());
  post.body.clear();
  const std::string& input = intake_.options().identity;
  driver_.awaited_by(input, post.peer);
  if (driver_.on_flash())
    driver_.awaited_by(input, fmt::format("{} {:.200}", post.peer, post.topic));  // several may share an address
  post.ticket = ++last_ticket_;
  committing_.push_back(&post);
}

void HttpInput::turn_away(Post& post, std::string_view why) {
  note_unavailable(why);
  post.answer(http::unavailable(why));
}

void HttpInput::note_unavailable(std::string_view why) {
  if (problem_.empty()) LOG(warning, "input {}: answering 503: {}", intake_.options().input, why);
  problem_ = why;
  problem_until_ = driver_.now().now + http_problem_lasts;
  turned_away_.add();
}

void HttpInput::durable(std::uint64_t ticket) {
  for (; !committing_.empty() && committing_.front()->ticket <= ticket; committing_.pop_front())
    committing_.front()->answer(std::move(committing_.front()->once_durable));
}

void HttpInput::resume() {
  rejections_.report_unanswered_challenges(io::boottime_now());
  if (!problem_.empty() && driver_.now().now >= problem_until_) problem_.clear();
  if (driver_.disk_full())
    for (Post* post : std::exchange(committing_, {}))
      turn_away(*post, "the agent's disk is full; the events may still be stored");
  if (!queued_.empty()) take_arrived();
}

}  // namespace edgelog::agent
