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

// The form that 0.3 documented for taking the last record of each key and window.
bool reads_rowid(const Query& query) {
  return std::ranges::any_of(tokens_of(query.sql),
                             [](const Token& token) { return token.is_name && token.text == "rowid"; });
}

bool has_topic(const std::vector<std::string>& topics, const std::string& topic) {
  return std::ranges::find(topics, topic) != topics.end();
}

}  // namespace

Links::Links(const std::vector<const Query*>& queries) {
  for (const Query* query : queries)
    nodes_.push_back({query->name, query->to, query->topics(), static_cast<bool>(query->windows),
                      query->windows && !calls_previous(*query)});
}

// The queries whose results reach `node`, directly or through others.
std::vector<const Links::Node*> Links::upstream_of(const Node& node, bool through_windows) const {
  std::set<const Node*> seen;
  for (std::vector<const Node*> waiting{&node}; !waiting.empty();) {
    const Node& reader = *waiting.back();
    waiting.pop_back();
    for (const Node& writer : nodes_)
      if (has_topic(reader.topics, writer.to) && seen.insert(&writer).second && (through_windows || !writer.has_window))
        waiting.push_back(&writer);
  }
  return {seen.begin(), seen.end()};
}

bool Links::feeds(const std::string& from, const Node& to) const {
  return std::ranges::any_of(upstream_of(to, true), [&](const Node* node) { return node->name == from; });
}

// A query whose corrections pass through `filter` as further records; null if there is none.
const Links::Node* Links::corrector_behind(const Node& filter) const {
  if (filter.has_window) return nullptr;
  for (const Node* node : upstream_of(filter, false))
    if (node->corrects) return node;
  return nullptr;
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
  if (!query.windows) return Ok{};
  for (const Node& writer : nodes_) {
    if (!has_topic(query.topics(), writer.to)) continue;
    const Node* const behind = corrector_behind(writer);
    if ((writer.corrects || behind != nullptr) && calls_previous(query))
      return query.sql_error(Code::invalid,
                             "previous() would count a window twice when the query " +
                                 (behind == nullptr ? writer : *behind).name +
                                 " corrects it; compute the total from the original records, or use a long window "
                                 R"(with early = "10s" instead of previous())");
    if (behind != nullptr && !reads_rowid(query))
      return Error{Code::invalid, query.path + ": a window of the query " + behind->name +
                                      " would count twice when it is corrected, because the query " + writer.name +
                                      " passes corrections on as new records; give " + writer.name + " the window of " +
                                      behind->name};
  }
  return Ok{};
}

}  // namespace edgelog::streams
