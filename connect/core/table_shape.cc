#include "connect/core/table_shape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace edgelog::connect {
namespace {

Error ask_for_full_identity(const std::string& problem, std::vector<std::string> tables) {
  constexpr std::size_t shown = 20;
  const std::string more = tables.size() > shown ? fmt::format(" -- and {} more", tables.size() - shown) : "";
  tables.resize(std::min(tables.size(), shown));
  for (std::string& table : tables) table = fmt::format("ALTER TABLE {} REPLICA IDENTITY FULL", table);
  return Error{Code::invalid, fmt::format("{}: {}{}", problem, fmt::join(tables, "; "), more)};
}

Error ask_for_compare(const Member& member, std::string_view problem) {
  return Error{Code::invalid, fmt::format("{} {}: use mode = \"compare\"", member.name, problem)};
}

}  // namespace

bool MemberColumn::reads(std::string_view column) const {
  // A quote in a name is doubled in the expression.
  return !expression.empty() && expression.find(column.substr(0, column.find('"'))) != std::string::npos;
}

const MemberColumn* Member::column(std::string_view wanted) const {
  const auto found = std::find_if(columns.begin(), columns.end(), [&](const auto& one) { return one.name == wanted; });
  return found == columns.end() ? nullptr : &*found;
}

const Member* TableShape::member(std::uint32_t oid) const {
  const auto found = std::find_if(members.begin(), members.end(), [&](const auto& one) { return one.oid == oid; });
  return found == members.end() ? nullptr : &*found;
}

bool TableShape::computed() const {
  for (const Member& one : members)
    for (const MemberColumn& column : one.columns)
      if (!column.expression.empty()) return true;
  return false;
}

std::string TableShape::oids() const {
  std::vector<std::uint32_t> all;
  for (const Member& one : members) all.push_back(one.oid);
  return fmt::format("{{{}}}", fmt::join(all, ","));
}

Status check_harmless(const TableShape& shape) {
  std::vector<std::string> lacking;
  for (const Member& member : shape.members) {
    if (member.kind != 'r') continue;
    bool identity = member.full;
    for (const MemberColumn& column : member.columns) identity = identity || column.identity;
    for (const MemberColumn& column : member.columns)
      if (column.is_virtual && (column.identity || !identity))
        return ask_for_compare(member, "has a virtual generated column, and no index as its replica identity");
    if (!identity) lacking.push_back(member.name);
  }
  if (lacking.empty()) return Ok{};
  return ask_for_full_identity(
      "PostgreSQL refuses UPDATE and DELETE on a published table without a replica identity, such as a primary key "
      "that is not deferrable",
      std::move(lacking));
}

Status check_followable(const TableShape& shape) {
  for (const Member& member : shape.members) {
    if (member.kind != 'r' && member.kind != 'p')
      return ask_for_compare(member, "is no table and has no log of changes");
    if (!member.logged) return ask_for_compare(member, "is unlogged and has no log of changes");
  }
  for (const Member* member : to_publish(shape))
    if (!member->owned) return ask_for_compare(*member, "can only be published by its owner, which this user is not");
  for (const auto& [is_column, name] : shape.key) {
    if (!is_column) continue;
    std::vector<std::string> lacking;
    for (const Member& member : shape.members) {
      const MemberColumn* column = member.column(name);
      if (column == nullptr)
        return Error{Code::invalid, fmt::format("key: {} has no column \"{}\"", member.name, name)};
      if (member.kind == 'r' && !member.full && (!column->identity || !column->expression.empty()))
        lacking.push_back(member.name);
    }
    if (!lacking.empty())
      return ask_for_full_identity(
          fmt::format("PostgreSQL does not log the column \"{}\" of deleted rows, and the record's key needs it", name),
          std::move(lacking));
  }
  return Ok{};
}

// Publishing a partitioned table also publishes its future partitions. They inherit a primary key but not REPLICA
// IDENTITY FULL, so without a primary key each partition is published only after it was checked.
std::vector<const Member*> to_publish(const TableShape& shape) {
  if (shape.root().kind == 'p' && shape.root().primary_key) return {&shape.root()};
  std::vector<const Member*> tables;
  for (const Member& member : shape.members)
    if (member.kind == 'r') tables.push_back(&member);
  return tables;
}

}  // namespace edgelog::connect
