#include "edge-agent/mapping/sparkplug_births.h"

namespace edgelog::agent {
namespace {

constexpr std::size_t births_bytes_max = 48 << 20, birth_entry_bytes = 80;

// A stored birth is a sequence of: 'a' (alias) or 't' (type), that number in 64 bits, a length in 32 bits, the name.
constexpr std::size_t entry_number_at = 1, entry_length_at = 9, entry_name_at = 13;

void append_birth_entry(std::string& out, char kind, std::uint64_t number, std::string_view metric) {
  std::byte head[entry_name_at] = {static_cast<std::byte>(kind)};
  store_big(head + entry_number_at, number);
  store_big(head + entry_length_at, static_cast<std::uint32_t>(metric.size()));
  out.append(as_text(head)).append(metric);
}

std::string encode_birth(const SparkplugBirth& birth) {
  std::string out;
  for (const auto& [alias, metric] : birth.names) append_birth_entry(out, 'a', alias, metric);
  for (const auto& [metric, type] : birth.types) append_birth_entry(out, 't', type, metric);
  return out;
}

std::string type_key(const SparkplugMetric& metric) {
  return metric.instance.empty() ? std::string(metric.name)
                                 : std::string(metric.instance).append(1, '\0').append(metric.name);
}

}  // namespace

void SparkplugBirth::add(const SparkplugMetric& metric) {
  if (metric.name.empty() || bytes > births_bytes_max) return;
  types[type_key(metric)] = metric.type;
  bytes += birth_entry_bytes + metric.instance.size() + metric.name.size();
  if (!metric.has_alias) return;
  names[metric.alias] = metric.name;
  bytes += birth_entry_bytes + metric.name.size();
}

void SparkplugBirth::complete(SparkplugMetric& metric) const {
  if (metric.name.empty() && metric.has_alias)
    if (const auto known = names.find(metric.alias); known != names.end()) metric.name = known->second;
  if (metric.type == 0)
    if (const auto known = types.find(type_key(metric)); known != types.end()) metric.type = known->second;
}

const SparkplugBirth* SparkplugBirths::find(const Owner& owner) const {
  const auto found = births_.find(owner);
  return found == births_.end() ? nullptr : &found->second;
}

std::size_t SparkplugBirths::forget(const Owner& owner) {
  const auto covered = [&](const Owner& other) {
    return owner.second.empty() ? other.first == owner.first : other == owner;
  };
  std::size_t count = 0;
  for (auto at = births_.lower_bound(owner); at != births_.end() && covered(at->first); at = births_.erase(at), ++count)
    bytes_ -= at->second.bytes;
  return count;
}

void SparkplugBirths::learn(const Owner& owner, SparkplugBirth birth) {
  const SparkplugBirth* before = find(owner);
  const bool same = before != nullptr && before->names == birth.names && before->types == birth.types;
  const bool changed = forget(owner) > 1 || !same;
  birth.bytes += 3 * birth_entry_bytes + owner.first.size() + owner.second.size();
  while (bytes_ + birth.bytes > births_bytes_max && !births_.empty()) {
    const Owner node{births_.begin()->first.first, ""};
    forget(node);
    changes_.push_back({"", node.first, "", ""});
  }
  if (changed) changes_.push_back({"", owner.first, owner.second, encode_birth(birth)});
  bytes_ += birth.bytes;
  births_[owner] = std::move(birth);
}

void SparkplugBirths::restore(const BirthRow& row) {
  SparkplugBirth& birth = births_[{row.node, row.device}];
  birth.restored = true;
  for (std::string_view rest = row.metrics; rest.size() >= entry_name_at;) {
    const std::byte* head = as_bytes(rest).data();
    const auto number = load_big<std::uint64_t>(head + entry_number_at);
    const std::string metric(rest.substr(entry_name_at, load_big<std::uint32_t>(head + entry_length_at)));
    if (rest.front() == 'a')
      birth.names[number] = metric;
    else
      birth.types[metric] = static_cast<std::uint32_t>(number);
    birth.bytes += birth_entry_bytes + metric.size();
    rest.remove_prefix(entry_name_at + metric.size());
  }
  bytes_ += birth.bytes;
}

}  // namespace edgelog::agent
