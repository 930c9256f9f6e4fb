#include "streams/query/copy_marks.h"

#include "common/json/object.h"
#include "common/text/connect_marks.h"

namespace edgelog::streams {

void CopyMarks::take(std::string_view key, std::string_view value) {
  const std::string_view prefix = text::copy_mark_prefix;
  if (!key.starts_with(prefix)) return;
  const std::string topic(key.substr(prefix.size()));
  by_topic_.erase(topic);
  if (const auto mark = json::Object::parse(value))
    by_topic_[topic] = {mark->text("source").substr(0, 200), mark->is_true("complete")};
}

const std::string* CopyMarks::copying_source(const std::string& topic) const {
  const auto mark = by_topic_.find(topic);
  return mark == by_topic_.end() || mark->second.is_complete ? nullptr : &mark->second.source;
}

}  // namespace edgelog::streams
