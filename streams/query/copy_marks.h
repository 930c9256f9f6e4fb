#pragma once
// What sources say in the log about the first copies of their tables; see common/text/connect_marks.h.
#include <map>
#include <string>
#include <string_view>

namespace edgelog::streams {

class CopyMarks {
 public:
  // Takes each record of text::copy_mark_topic, in order.
  void take(std::string_view key, std::string_view value);

  bool has_source(const std::string& topic) const { return by_topic_.contains(topic); }
  // The name of the source that has not yet copied its whole table to this topic; null if there is none.
  const std::string* copying_source(const std::string& topic) const;

 private:
  struct Mark {
    std::string source;
    bool is_complete = false;
  };
  std::map<std::string, Mark> by_topic_;
};

}  // namespace edgelog::streams
