#include "common/json/repeats.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace edgelog::json {
namespace {

struct WrittenMember {
  std::size_t object = 0;  // where its object begins
  std::string_view name;
  std::size_t at = 0, next = 0;  // where it begins, and where the object's next member does
};

std::vector<WrittenMember> members_at_any_depth(std::string_view text) {
  struct OpenObject {
    std::size_t at = 0, last_member = SIZE_MAX;
  };
  std::vector<WrittenMember> members;
  std::vector<OpenObject> open;
  for (std::size_t i = 0, begin = 0, end = 0; i < text.size(); ++i) {
    if (text[i] == '{') {
      open.push_back({i});
    } else if (text[i] == '"') {
      for (begin = i++; i < text.size() && text[i] != '"'; ++i)
        if (text[i] == '\\') ++i;
      end = i;
    } else if (text[i] == '}' && !open.empty()) {
      open.pop_back();
    } else if (text[i] == ':' && !open.empty()) {
      if (open.back().last_member != SIZE_MAX) members[open.back().last_member].next = begin;
      open.back().last_member = members.size();
      members.push_back({open.back().at, text.substr(begin, end - begin), begin});
    }
  }
  return members;
}

// The usual object is small and has no repeats, which this finds without allocating.
bool may_have_repeats(const std::vector<Field>& fields) {
  if (fields.size() > 32) return true;
  for (std::size_t i = 1; i < fields.size(); ++i)
    for (std::size_t earlier = 0; earlier < i; ++earlier)
      if (fields[earlier].name == fields[i].name) return true;
  return false;
}

}  // namespace

std::vector<Field> take_repeated(std::vector<Field>& fields) {
  if (!may_have_repeats(fields)) return {};
  std::map<std::string_view, const Field*> last;
  for (const Field& field : fields) last[field.name] = &field;
  std::vector<Field> kept, taken;
  for (const Field& field : fields) (last[field.name] == &field ? kept : taken).push_back(field);
  fields = std::move(kept);
  return taken;
}

std::optional<std::string> without_repeats(std::string_view text) {
  if (text.find(',') == std::string_view::npos) return std::nullopt;
  std::vector<WrittenMember> members = members_at_any_depth(text);
  std::ranges::sort(members, {}, [](const WrittenMember& each) { return std::tuple(each.object, each.name, each.at); });
  std::map<std::size_t, std::size_t> cuts;
  for (std::size_t i = 0; i + 1 < members.size(); ++i)
    if (members[i].object == members[i + 1].object && members[i].name == members[i + 1].name)
      cuts[members[i].at] = members[i].next;
  if (cuts.empty()) return std::nullopt;
  std::string rest;
  std::size_t done = 0;
  for (const auto& [from, to] : cuts) {
    if (from < done) continue;  // It lies within a member that is cut.
    rest += text.substr(done, from - done);
    done = to;
  }
  return rest.append(text.substr(done));
}

}  // namespace edgelog::json
