#pragma once
// The current rows of a topic that a question joins as a lookup table. The period, the windows and the WHERE do not
// limit what it reads, and it never reads the lake. One thread.
#include <map>
#include <string>
#include <vector>

#include "ops/kafka/reader.h"
#include "streams/ask/survey.h"
#include "streams/sql/table.h"

namespace edgelog::streams {

class TopicTable {
 public:
  TopicTable(std::string topic, std::string_view sql) : topic_(std::move(topic)), history_(sql), current_(sql) {}

  // Reads what is committed now. Code::full: the rows exceed the memory of `outline`.
  Status read(ops::Cluster& cluster, const Query& outline);
  // Fails while a source makes its first copy, unless the login may not read that.
  Status check_complete(const ops::ClusterOptions& login) const;
  Status fill(Table& table) const;

  const std::string& topic() const { return topic_; }
  // Those that the SELECT names. Only the current rows decide their types.
  std::vector<Field> fields() const { return (rows_.empty() ? history_ : current_).fields(); }
  // All columns, separated by commas.
  std::string names() const { return history_.names("key"); }
  // What the answer does not show, such as rows that are left out.
  std::vector<std::string> notes() const;

 private:
  void apply(const ops::EventView& record);

  const std::string topic_;
  Survey history_, current_;  // of all records, and of rows_
  // Both are by key. A row has only the fields that the SELECT names.
  std::map<std::string, std::string> rows_, reasons_left_out_;
  std::size_t bytes_ = 0;
};

}  // namespace edgelog::streams
