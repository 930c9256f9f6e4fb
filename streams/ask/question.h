#pragma once
// A question that is asked once, and the query file that answers it.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/config/kafka.h"
#include "streams/query/query.h"

namespace edgelog::ops {
class ReplacementList;
}

namespace edgelog::streams {

enum class AnswerFormat : unsigned char { table, csv, csv_with_semicolons, json, none };

class TableCopies;
class TopicTable;

// A topic that --table names.
struct JoinedTopic {
  std::string topic;
  std::shared_ptr<const TopicTable> rows = {};  // null until they are read
};

// Stands in for an input where the SELECT names none.
inline constexpr const char* no_input_topic = "edgelog.none";

struct Question {
  std::string sql;
  std::string brokers;
  config::KafkaProperties properties;
  int timeout_ms = 10'000;
  std::optional<Millis> from, to;                           // the period; `to` is excluded
  std::string period;                                       // its length as a duration, if that is known
  std::string window, zone, memory, scratch;                // as in a query file; empty: not given
  std::vector<std::pair<std::string, std::string>> tables;  // name and file
  std::shared_ptr<TableCopies> table_copies;                // of those files
  std::vector<JoinedTopic> joined_topics;
  std::shared_ptr<const ops::ReplacementList> replacements;  // null unless the SELECT calls consumption()
  std::vector<std::string> event_topics;                     // They hold rows, but --events asks for every version.
  bool accepts_partial = false;
  bool by_arrival = false;  // otherwise the period and the windows go by event_time
  Millis asked_at = 0;
  AnswerFormat format = AnswerFormat::table;
  std::string save;  // the path of the query file to write
  std::string result_topic = "edgelog.unwritten";
};

struct TopicFields {
  std::string topic;
  std::vector<Field> fields = {};
};

// Takes the arguments that `edgelog query` passes on.
Result<Question> read_question(int argc, const char* const* argv);
// The text of the query file. An empty `window` leaves that key out.
std::string query_file_text(const Question& question, const std::vector<TopicFields>& topics,
                            const std::string& window);
// Reads that text as the service would.
Result<Query> query_of(const Question& question, const std::vector<TopicFields>& topics, const std::string& window);
// Words an error about the query file for somebody who has written none.
std::string without_file(const Question& question, std::string message);

}  // namespace edgelog::streams
