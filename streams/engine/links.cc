#include "streams/engine/links.h"

#include <algorithm>
#include <set>

#include "streams/sql/tokens.h"

namespace edgelog::streams {
namespace {

bool calls_previous(const Query& query) {
  const std::vector<Token> tokens = tokens_of(query.sql);
  return std::ranges::adjacent_find(tokens, [](const Token& name, const Token& next) {
           return name.is_name && name.text == "previous" && next.is("(");
         }) != tokens.end();
}

bool has_topic(const std::vector<std::string>& topics, const std::string& topic) {
  return std::ranges::find(topics, topic) != topics.end();
}

}  // namespace

Links::Links(const std::vector<const Query*>& queries) {
  for (const Query* query : queries)
    nodes_.push_back({query->name, query->to, query->topics(), query->windows && !calls_previous(*query)});
}

// Directly, or through other queries.
bool Links::feeds(const std::string& from, const Node& to) const {
  std::set<const Node*> seen;
  for (std::vector<const Node*> waiting{&to}; !waiting.empty();) {
    const Node& reader = *waiting.back();
    waiting.pop_back();
    for (const Node& writer : nodes_) {
      if (!has_topic(reader.topics, writer.to) || !seen.insert(&writer).second) continue;
      if (writer.name == from) return true;
      waiting.push_back(&writer);
    }
  }
  return false;
}

std::vector<std::string> Links::writers(const std::string& reader, const std::string& topic) const {
  std::vector<std::string> names;
  for (const Node& node : nodes_)
    if (node.to == topic && !feeds(reader, node)) names.push_back(node.name);
  return names;
}

bool Links::knows(const std::string& query) const {
  return std::ranges::find(nodes_, query, &Node::name) != nodes_.end();
}

bool Links::is_read(const std::string& query) const {
  const auto writer = std::ranges::find(nodes_, query, &Node::name);
  return writer != nodes_.end() &&
         std::ranges::any_of(nodes_, [&](const Node& reader) { return has_topic(reader.topics, writer->to); });
}

Status Links::check(const Query& query) const {
  if (!query.windows || !calls_previous(query)) return Ok{};
  for (const Node& writer : nodes_)
    if (writer.corrects && has_topic(query.topics(), writer.to))
      return query.sql_error(Code::invalid,
                             "previous() would count a window twice when the query " + writer.name +
                                 " corrects it; compute the total from the records that " + writer.name +
                                 R"( reads, or use a long window with early = "10s" instead of previous())");
  return Ok{};
}

}  // namespace edgelog::streams
