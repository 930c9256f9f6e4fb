#pragma once
// Takes records and windows through the SELECT and into the outbox. It knows nothing of offsets and closing. One
// thread.
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "streams/core/rejections.h"
#include "streams/engine/window_store.h"
#include "streams/query/decoder.h"
#include "streams/sql/select.h"

namespace edgelog::streams {

// A record of an input topic.
struct Event {
  std::size_t source = 0;  // in Query::sources
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  Millis timestamp = 0;
  Millis time = 0;  // the event time: the timestamp, or the device's time
  std::string_view key = {};
  std::optional<std::string_view> value = {};

  // Given the headers edgelog.clock and edgelog.time.
  void use_device_time(std::string_view clock, std::string_view device_time);
};

class Evaluator {
 public:
  Evaluator(const Query& query, Select& select) : query_(query), select_(select) {}

  // The row is valid until the next call. The error is a reason for reject().
  Result<Row> decode(const Event& event);
  void reject(const Event& event, const std::string& reason);
  // If the SELECT fails because of a record, that record becomes a dead letter. An error stops the query.
  Status run_record(const Event& event, const Row& row);
  Status run_window(WindowStore& store, Millis window);

  const Query& query() const { return query_; }
  bool uses_previous() const { return select_.uses_previous(); }
  Outbox& outbox() { return outbox_; }
  Rejections& rejections() { return rejections_; }

 private:
  // The first `count` rows of a window, without those whose numbers are in `skipped`.
  struct Subset {
    const WindowStore& store;
    Millis window;
    std::size_t count;
    std::set<std::size_t> skipped = {};
  };
  Result<std::vector<Output>> run_subset(const Subset& subset);
  Status skip_bad_row(Subset& subset, const Error& failure);
  Status remember_from(std::size_t first_result);

  const Query& query_;
  Select& select_;
  Decoder decoder_;
  std::string cells_;
  Outbox outbox_;
  Rejections rejections_;
};

}  // namespace edgelog::streams
