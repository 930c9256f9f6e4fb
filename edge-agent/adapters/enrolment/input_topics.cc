#include "edge-agent/adapters/enrolment/input_topics.h"

#include "edge-agent/mapping/mapping_file.h"
#include "edge-agent/mapping/mapping_options.h"
#include "edge-agent/mappings/shipped.h"

namespace edgelog::agent {
namespace {

InputTopics topics_by(Result<Mapping> mapping, const std::string& base_topic) {
  MappingOptions options;
  options.base_topic = base_topic;
  if (!mapping || !apply_options(options, *mapping)) return {};
  std::vector<std::string> filters = mapping->filters();
  return {std::move(*mapping), std::move(filters)};
}

}  // namespace

bool InputTopics::has_rule_for(std::string_view topic) const {
  Captures captures;
  const TopicRule* const rule = mapping.match(topic, captures);
  return rule != nullptr && !rule->ignore;
}

InputTopics topics_of_input(const config::Table& input) {
  const std::string name = input.text("mapping", "json"), base_topic = input.text("base_topic", "");
  InputTopics topics = find_shipped_mapping(name)
                           ? topics_of_new_input(name, base_topic)
                           : topics_by(load_mapping(input.locate(name), find_shipped_mapping), base_topic);
  if (std::vector<std::string> own = input.texts("filters", {}); !own.empty()) topics.filters = std::move(own);
  return topics;
}

InputTopics topics_of_new_input(const std::string& mapping, const std::string& base_topic) {
  return topics_by(read_shipped_mapping(mapping, find_shipped_mapping(mapping).value_or("")), base_topic);
}

}  // namespace edgelog::agent
