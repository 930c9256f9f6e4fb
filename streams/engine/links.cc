#include "streams/engine/links.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "common/text/personal.h"
#include "streams/query/alarm.h"
#include "streams/query/reach.h"
#include "streams/query/tokens.h"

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
  for (const Query* query : queries) {
    nodes_.push_back(
        {query->name, query->to, query->topics(), static_cast<bool>(query->windows),
         query->windows && !calls_previous(*query), query->sql, query->grid, query->zone_name, query->windows,
         !calls_previous(*query) &&
             std::ranges::none_of(query->sources, [](const Source& each) { return each.sees_corrections; }),
         personal_mark_of(*query)});
    for (const std::string& topic : query->topics())
      reaches_[topic] = std::max(reaches_[topic], reach_of(*query, topic));
  }
}

void Links::add(const LoggedQuery& query) {
  if (!knows(query.name)) nodes_.push_back({query.name, query.to, query.topics});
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

// A query whose corrections pass through `filter`; null if there is none.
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

std::vector<std::string> Links::writers(const std::string& reader) const {
  std::vector<std::string> names;
  if (const auto node = std::ranges::find(nodes_, reader, &Node::name); node != nodes_.end())
    for (const std::string& topic : node->topics) std::ranges::move(writers(reader, topic), std::back_inserter(names));
  return names;
}

std::string_view Links::personal_mark(const Query& query) const {
  std::string_view mark = personal_mark_of(query);
  for (const Node* node : upstream_of({query.name, query.to, query.topics()}, true))
    mark = std::max(mark, node->sql.empty() ? std::string_view(text::personal_texts) : node->personal);
  return mark;
}

bool Links::passes_records_to(const std::string& reader, const std::string& topic) const {
  const auto node = std::ranges::find(nodes_, reader, &Node::name);
  return node != nodes_.end() && std::ranges::any_of(upstream_of(*node, false), [&](const Node* writer) {
           return !writer->has_window && has_topic(writer->topics, topic);
         });
}

bool Links::has_file_of(const std::string& query) const {
  return std::ranges::any_of(nodes_, [&](const Node& node) { return node.name == query && !node.sql.empty(); });
}

bool Links::knows(const std::string& query) const {
  return std::ranges::find(nodes_, query, &Node::name) != nodes_.end();
}

bool Links::is_read(const std::string& query) const {
  const auto writer = std::ranges::find(nodes_, query, &Node::name);
  return writer != nodes_.end() &&
         std::ranges::any_of(nodes_, [&](const Node& reader) { return has_topic(reader.topics, writer->to); });
}

bool Links::are_copies(const std::string& one, const std::string& other) const {
  const auto first = std::ranges::find(nodes_, one, &Node::name),
             second = std::ranges::find(nodes_, other, &Node::name);
  return first != nodes_.end() && second != nodes_.end() && first->to == second->to && first->sql == second->sql &&
         first->topics == second->topics && first->grid == second->grid;
}

Millis Links::reach_of_readers(const std::string& topic) const {
  return reaches_.contains(topic) ? reaches_.at(topic) : 0;
}

// A result counts at the start of its window, so a month in UTC would get the first local day of the next month.
Status Links::check_zones(const Query& reader, const Node& writer) {
  constexpr Millis winter = 1'768'435'200'000, summer = 1'784'073'600'000;  // 15 January and 15 July 2026
  const bool in_from = std::ranges::any_of(
      reader.sources, [&](const Source& source) { return source.topic == writer.to && !source.around; });
  if (!in_from || !writer.has_window || reader.zone_name == writer.zone || reader.windows.every < writer.windows.every)
    return Ok{};
  const auto cuts_through = [&](Millis time) {
    const Millis start = reader.windows.pane_of(time);
    return writer.windows.pane_of(start) != start;
  };
  if (!cuts_through(winter) && !cuts_through(summer)) return Ok{};
  return Error{
      Code::invalid,
      fmt::format("{}: its windows ({}) would cut through those of the query {} ({}), so that results count in "
                  "the wrong one; give both queries the same `zone`",
                  reader.path, reader.grid, writer.name, writer.grid)};
}

Status Links::check(const Query& query) const {
  if (!query.windows) return Ok{};
  for (const Node& writer : nodes_) {
    if (!has_topic(query.topics(), writer.to)) continue;
    TRY(check_zones(query, writer));
    const Node* const behind = corrector_behind(writer);
    if ((writer.corrects || behind != nullptr) && calls_previous(query))
      return query.sql_error(Code::invalid,
                             "previous() would count a window twice when the query " +
                                 (behind == nullptr ? writer : *behind).name +
                                 " corrects it; compute the total from the original records, or use a long window "
                                 R"(with early = "10s" instead of previous())");
    const bool needs_fields = std::ranges::any_of(query.sources, [&](const Source& each) {
      return each.topic == writer.to && (each.by || !each.time.name.empty());
    });
    if (behind != nullptr && (needs_fields || !writer.relays) && !reads_rowid(query))
      return Error{
          Code::invalid,
          fmt::format("{0}: a window of the query {1} would count twice when it is corrected, because a correction "
                      "cannot pass previous(), `by`, `retracted` or a time in a field; give {2} the window of {1}",
                      query.path, behind->name, writer.name)};
  }
  return Ok{};
}

}  // namespace edgelog::streams
