#include "common/sites/key_tags.h"

#include <algorithm>

#include "common/sites/tag_hash.h"
#include "common/text/strings.h"

namespace edgelog::sites {
namespace {

// They leave the tags of a path in one list of the index.
constexpr Tag below_bit = tag_lists, capitals_bit = 2 * tag_lists;

// List 0 is that of `unplaced_tag`.
Tag path_tag(std::string_view path) {
  const Tag tag = tag_hash(path);
  return tag % tag_lists == 0 ? tag + 1 : tag;
}

// Appends a tag for each path above this one, and returns the path without its parts beyond the limit.
std::string_view add_paths_above(std::string_view path, std::size_t parts_max, Tag bit, std::vector<Tag>& tags) {
  std::size_t end = path.find('/');
  for (; end != std::string_view::npos && --parts_max > 0; end = path.find('/', end + 1))
    tags.push_back(path_tag(path.substr(0, end)) ^ bit);
  return path.substr(0, end);
}

}  // namespace

void add_batch_tags(std::string_view path, std::size_t parts_max, std::vector<Tag>& tags) {
  path = add_paths_above(path, std::min(parts_max, path_parts_max), below_bit, tags);
  tags.push_back(path_tag(path));
  if (std::ranges::any_of(path, [](char c) { return c >= 'A' && c <= 'Z'; })) tags.push_back(capitals_tag(path));
}

void add_reader_tags(std::string_view path, std::vector<Tag>& tags) {
  const Tag own = path_tag(add_paths_above(path, path_parts_max, 0, tags));
  tags.push_back(own);
  tags.push_back(own ^ below_bit);
}

Tag capitals_tag(std::string_view path) { return path_tag(text::lower_case(site_of(path))) ^ capitals_bit; }

}  // namespace edgelog::sites
