#include "connect/worker/reach.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/percent.h"
#include "connect/adapters/http_webhook.h"
#include "connect/sink/influx_reply.h"

namespace edgelog::connect {

Status reach_webhook(const SinkConfig& config, const std::atomic<bool>&) {
  TRY(read_header_lines(config.headers_file));
  curl::Handle handle;
  handle.reset({.url = text::percent_encoded(config.webhook, text::is_visible_ascii),
                .user_agent = "edgelog-connect",
                .proxy = config.proxy});
  handle.set(CURLOPT_CONNECT_ONLY, 1L);
  handle.set(CURLOPT_TIMEOUT_MS, static_cast<long>(std::clamp<std::int64_t>(to_millis(config.timeout), 1, 10'000)));
  const CURLcode code = curl_easy_perform(handle.get());
  if (code == CURLE_OK) return Ok{};
  return Error{Code::io, fmt::format("webhook: {}", curl_easy_strerror(code))};
}

// Some servers answer an empty body with 400, after they have accepted the login.
Status reach_line_protocol(const SinkConfig& config, const std::atomic<bool>& stop) {
  HttpWebhook database(config.webhook, config.proxy, config.headers_file, config.timeout, stop,
                       "text/plain; charset=utf-8");
  const Webhook::Reply reply = database.post("", {});
  if (reply.status == 0) return Error{Code::io, reply.reason};
  if (reply.status == 204 || reply.status == 400 || reply.status == 422) return Ok{};
  return Error{Code::io, fmt::format("the database answered {} {}{}", reply.status, complaint_in(reply),
                                     remedy_for_status(reply.status))};
}

Status reach_table(TableReader& table) {
  bool has_row = false;
  Status read = table.read([&has_row](const TableRow&) -> Status {
    has_row = true;
    return Error{Code::closed, "one row is enough"};
  });
  if (read || has_row || read.error().code == Code::invalid || read.error().code == Code::locked) return Ok{};
  return read;
}

}  // namespace edgelog::connect
