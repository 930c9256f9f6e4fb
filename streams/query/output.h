#pragma once
// What a query writes: results and dead letters. The formats are in docs/internals/formats.md, "Queries".
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/results.h"
#include "streams/core/doubts.h"
#include "streams/query/query.h"

namespace edgelog::streams {

using text::again_header, text::correction_header, text::early_header, text::replaces_header, text::row_header;
using text::early_ending, text::final_ending, text::is_retraction, text::window_member, text::window_of;

inline constexpr const char* task_header = text::query_header;
inline constexpr const char* source_header = text::relay_header;  // engine/relay.h
inline constexpr Millis source_timestamp_step = text::relay_timestamp_step;
inline constexpr const char* writer_header = "edgelog.writer";    // on a sample of the results without task_header
inline constexpr const char* windows_header = "edgelog.windows";  // Query::grid, on a sample of the results
inline constexpr const char* rules_header = "edgelog.rules";      // rules_text(), on the same sample
inline constexpr const char* mark_header = "edgelog.mark";        // core/marks.h
inline constexpr const char* basis_header = "edgelog.basis";      // engine/site_histories.h
inline constexpr const char* absence_header =
    "edgelog.absence";                                    // until when a site must be heard for its silence to count
inline constexpr std::size_t result_bytes_max = 900'000;  // fits a broker's default limit

struct Output {
  std::string key;  // empty: none
  std::string value;
  Millis time = 0;             // of the record, or the start of the window
  std::uint32_t row = 0;       // among the results of one key and window; 0 replaces all earlier ones
  std::uint32_t replaces = 0;  // with row 0: how many earlier rows there were
  bool corrects = false;       // It is of a window that had closed before, or was computed from such a result.
  std::uint32_t basis = 0;     // see basis_header; 0: none
  std::uint64_t source = 0;  // without windows: names the result of another query's window that it stems from; 0: none
  Millis absence = 0;        // see absence_header; 0: it rests on no missing event
  bool again = false;        // Only records of the past have caused it, so it gets again_header.
};

// Its `time`, the zone of its SELECT if that has one, and `strict`: "record,lenient", or "event,Asia/Tokyo,strict".
inline std::string rules_text(const Query& query) {
  const std::string zone = query.sites || (query.reads_local_time && query.zone) ? ',' + query.clock_zone() : "";
  return std::string(name_of(query.time_source)) + zone + (query.strict ? ",strict" : ",lenient");
}

// Says that a corrected window no longer has a result for `key`.
Output retraction(std::string key, Millis window);
// Key and value as one JSON object, for people.
std::string flat_json(const Output& result);

struct DeadLetter {
  std::string reason;
  std::string_view topic;
  std::int32_t partition = -1;
  std::int64_t offset = -1;
  std::string_view key = {}, value = {};
  Range in_doubt = {};  // the times of the results that it is about, if it is about no record
};
std::string dead_letter_json(const Query& query, const DeadLetter& letter);

struct Outbox {
  std::vector<Output> results;
  std::vector<std::string> dead_letters;
  std::vector<Doubt> doubts;

  std::size_t size() const { return results.size() + dead_letters.size(); }
};

}  // namespace edgelog::streams
