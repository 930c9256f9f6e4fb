#include "streams/kafka/input_ids.h"

#include <fmt/format.h>

#include "common/text/strings.h"

namespace edgelog::streams {

void InputIds::look_up(const Assignment& task) {
  for (const std::string& topic : task.query.topics())
    if (const std::string& id = ids_[topic] = task.environment.topic_id(topic); !id.empty())
      header_ += fmt::format("{}{}={}", header_.empty() ? "" : ",", topic, id);
}

bool InputIds::is_replaced(const std::string& topic, std::string_view header) const {
  for (const std::string& entry : text::split(header, ','))
    if (entry.starts_with(topic + '=')) return entry.substr(topic.size() + 1) != ids_.at(topic);
  return false;
}

}  // namespace edgelog::streams
