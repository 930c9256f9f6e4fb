#pragma once
// The tags of keys. A site's name may have slashes, so a key does not show where that name ends. A batch is therefore
// filed under the longest path that its keys share, and a reader asks for the paths above and below its own.
#include <string_view>
#include <vector>

#include "common/sites/selection.h"

namespace edgelog::sites {

inline constexpr std::size_t path_parts_max = 8;
// The tag of a batch with a record whose key may not tell its site: the key has no slash, or a query has written it.
inline constexpr Tag unplaced_tag = 0;

// The part of a key before its last slash, or all of it.
constexpr std::string_view path_of(std::string_view key) { return key.substr(0, key.rfind('/')); }
// Whether `key` is `path`, or continues it with a slash.
constexpr bool is_within(std::string_view path, std::string_view key) {
  return key.starts_with(path) && (key.size() == path.size() || key[path.size()] == '/');
}

// Appends the tags of a batch that is filed under the first `parts_max` parts of this path.
void add_batch_tags(std::string_view path, std::size_t parts_max, std::vector<Tag>& tags);
// Appends tags of which each batch with a key within `path` has one. To ignore case, as SQL's LIKE does, give the path
// in lower case and add its capitals_tag().
void add_reader_tags(std::string_view path, std::vector<Tag>& tags);
Tag capitals_tag(std::string_view path);

}  // namespace edgelog::sites
