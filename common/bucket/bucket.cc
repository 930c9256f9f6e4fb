#include "common/bucket/bucket.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::bucket {

bool is_valid_key(std::string_view key) {
  if (key.empty() || key.size() > 900 || key.ends_with('/') || !text::is_utf8(key)) return false;
  // A listing is XML, which cannot carry control characters.
  if (std::any_of(key.begin(), key.end(), [](unsigned char c) { return c < ' ' || c == 0x7f; })) return false;
  while (!key.empty()) {
    const std::string_view part = text::take_until(key, '/');
    if (part.empty() || part.size() > 255 || part.front() == '.') return false;
  }
  return true;
}

Answer<std::vector<Info>> list_all(Bucket& bucket, std::string_view prefix, const Limits& limits,
                                   std::size_t count_max) {
  std::vector<Info> all;
  std::string next;
  // Pages may be empty, so they are counted too.
  for (std::size_t pages = 0; pages <= count_max && all.size() <= count_max; ++pages) {
    auto page = TAKE(bucket.list(prefix, next, limits));
    std::move(page.objects.begin(), page.objects.end(), std::back_inserter(all));
    next = std::move(page.next);
    if (!next.empty() || all.size() > count_max) continue;
    std::sort(all.begin(), all.end(), [](const Info& a, const Info& b) { return a.key < b.key; });
    return all;
  }
  return Failure{Kind::refused, fmt::format("list {}/{}: more than {} objects", bucket.url(), prefix, count_max)};
}

}  // namespace edgelog::bucket
