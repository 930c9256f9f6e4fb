#pragma once
// Writes topics to InfluxDB or VictoriaMetrics in batches. A record that is sent again after a kill replaces its own
// point (line_protocol.h). Offsets, pauses and health are those of a webhook. One thread: run().
#include "connect/sink/line_protocol.h"
#include "connect/sink/results.h"
#include "connect/sink/webhook_sink.h"

namespace edgelog::connect {

class InfluxSink final : public WebhookSink {
 public:
  // `queries` posts to query_url(). The further arguments are those of a WebhookSink.
  InfluxSink(bool numbers_only, Webhook& queries, auto&&... rest)
      : WebhookSink(std::forward<decltype(rest)>(rest)...),
        overwrites_(!numbers_only),
        lines_(numbers_only),
        queries_(queries) {}

 private:
  std::size_t records_at_once() const override { return 5000; }  // as InfluxDB's manual advises
  Replaces replaces() const override { return Replaces::results; }
  bool is_old_alarm(const Record&) const override { return false; }
  Status deliver_records(const std::atomic<bool>& stop) override;
  Status append(const Record& record, std::string& body);
  Status append_result(const Record& record, const WindowResult& result, std::string& body);
  // Halves a refused batch until the records at fault stand alone. Those become dead letters.
  Status write(std::vector<const Record*> points, const std::atomic<bool>& stop);

  // Records that make no line become dead letters, and leave `points`.
  Result<std::string> lines_of(std::vector<const Record*>& points);
  Status ask_for_types();
  // The point that has to go before this record is written; nothing if it may be overwritten.
  std::optional<WindowResult> stale_point_of(const Record& record) const;
  Status delete_point(const Record& record, const WindowResult& result);
  Status write_in_order(const std::atomic<bool>& stop);

  const bool overwrites_;  // VictoriaMetrics keeps every value that it gets for one time
  LineProtocol lines_;
  Webhook& queries_;
  bool has_warned_ = false;
};

}  // namespace edgelog::connect
