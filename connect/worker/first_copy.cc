#include "connect/worker/first_copy.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/io/loop.h"
#include "common/json/writer.h"
#include "common/text/connect_marks.h"
#include "ops/adapters/worker_login.h"
#include "ops/kafka/topics.h"
#include "ops/kafka/workers.h"

namespace edgelog::connect {
namespace {

constexpr Duration copy_mark_interval = seconds(15);

}  // namespace

Result<bool> FirstCopy::is_topic_empty(ops::Cluster& cluster) const {
  TRY(cluster.refresh(config_.topic));
  if (const auto topic = cluster.topic(config_.topic); !topic)
    return topic.error().code == Code::not_found ? Result<bool>(true) : Result<bool>(topic.error());
  const auto ends = TAKE(ops::offsets_at(cluster, config_.topic, ops::at_end));
  return std::ranges::all_of(ends, [](std::int64_t end) { return end == 0; });
}

// While the topic is empty, any worker that starts marks it as incomplete again. So the mark is renewed until it is
// not.
Status FirstCopy::write(bool is_complete) {
  const auto login = TAKE(ops::worker_login(kafka_.brokers, kafka_.properties));
  ops::Cluster cluster(login);
  const auto is_empty = TAKE(is_topic_empty(cluster));
  if (!is_complete && !is_empty) return Ok{};
  TRY(cluster.refresh(text::copy_mark_topic));
  const std::string mark =
      json::Builder().integer("v", 1).text("source", config_.name).boolean("complete", is_complete).json();
  TRY(ops::put_worker_record(cluster, text::copy_mark_prefix + config_.topic, mark));
  if (!is_empty) next_write_ = never;
  return Ok{};
}

void FirstCopy::begin() {
  if (const Status written = write(false); !written) warn(written.error());
}

void FirstCopy::complete() {
  if (io::boottime_now() < next_write_) return;
  next_write_ = io::boottime_now() + copy_mark_interval;
  if (const Status written = write(true); !written) warn(written.error());
}

// The source reports a broker that is down itself.
void FirstCopy::warn(const Error& error) {
  if (error.code == Code::timeout || std::exchange(has_warned_, true)) return;
  LOG(warning,
      "{}: cannot tell queries whether its table is copied: {}; start a query that joins topic {} only once it is",
      config_.name, error.what, config_.topic);
}

}  // namespace edgelog::connect
