#include "connect/worker/source_topic.h"

#include <fmt/core.h>

#include "common/io/loop.h"
#include "common/rdkafka/topics.h"
#include "common/text/job_warning.h"

namespace edgelog::connect {

SourceTopic::SourceTopic(rdkafka::KafkaWriter& writer, const rdkafka::KafkaSettings& kafka, const SourceConfig& config,
                         Report& report)
    : writer_(writer), request_ms_(kafka.request_ms), topic_(config.topic), report_(report), tell_state_(report.state) {
  report_.state = [this](const std::string& state, const std::string& reason) {
    if (state != "running" || !lacks_lag()) return tell_state_(state, reason);
    tell_state_(
        state,
        fmt::format("{}its topic can keep deleted rows until an administrator runs `edgelog topic set {} {}={}`{}{}",
                    text::job_warning, topic_, rdkafka::compaction_lag_name, rdkafka::compaction_lag_ms,
                    reason.empty() ? "" : "; ", reason));
  };
}

// The role `source` may not change settings, since a stolen login could then shorten any topic's retention.
Status SourceTopic::prepare() {
  TRY(writer_.ensure_topic(topic_, true));
  lacks_lag_ = !rdkafka::set_unless_chosen(writer_.handle(), topic_, rdkafka::compaction_lag_name,
                                           rdkafka::compaction_lag_ms, request_ms_);
  return Ok{};
}

bool SourceTopic::lacks_lag() {
  if (!lacks_lag_ || io::boottime_now() < check_at_) return lacks_lag_;
  check_at_ = io::boottime_now() + seconds(30);
  if (const auto settings = rdkafka::topic_settings(writer_.handle(), topic_, request_ms_)) {
    const auto lag = settings->find(rdkafka::compaction_lag_name);
    lacks_lag_ = lag == settings->end() || lag->second == std::to_string(INT64_MAX);
  }
  return lacks_lag_;
}

}  // namespace edgelog::connect
