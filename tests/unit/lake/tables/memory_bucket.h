#pragma once
// A bucket in memory, and ways to look at the tables in it.
#include <map>
#include <set>
#include <string>

#include "lake/parquet/reader.h"
#include "lake/rows/fixed_columns.h"
#include "lake/tables/topic_table.h"

namespace edgelog::lake {

class MemoryBucket : public bucket::Bucket {
 public:
  template <class T>
  using Answer = bucket::Answer<T>;

  std::map<std::string, bucket::Object, std::less<>> objects;
  std::int64_t requests = 0, bytes_written = 0;
  bool ignores_conditions = false;

  Answer<std::string> put(std::string_view key, std::string_view bytes, const bucket::Condition& condition,
                          const bucket::Limits&) override {
    ++requests;
    const auto old = objects.find(key);
    const bool holds = old == objects.end()
                           ? condition.etag.empty()
                           : !condition.absent && (condition.etag.empty() || condition.etag == old->second.info.etag);
    if (!holds && !ignores_conditions) return bucket::Failure{bucket::Kind::condition_failed, std::string(key)};
    bytes_written += std::ssize(bytes);
    objects[std::string(key)] = {std::string(bytes), {std::string(key), bytes.size(), std::to_string(++tags_)}};
    return std::to_string(tags_);
  }
  Answer<bucket::Object> get(std::string_view key, std::optional<bucket::Range> range, const bucket::Limits&) override {
    ++requests;
    const auto found = objects.find(key);
    if (found == objects.end()) return bucket::Failure{bucket::Kind::missing, std::string(key)};
    const auto& [bytes, info] = found->second;
    return bucket::Object{range ? bytes.substr(std::min(range->offset, bytes.size()), range->length) : bytes, info};
  }
  Answer<bucket::Info> head(std::string_view key, const bucket::Limits& limits) override {
    const auto object = TAKE(MemoryBucket::get(key, {}, limits));
    return object.info;
  }
  Answer<bucket::Page> list(std::string_view prefix, std::string_view, const bucket::Limits&) override {
    ++requests;
    bucket::Page page;
    for (auto at = objects.lower_bound(prefix); at != objects.end() && at->first.starts_with(prefix); ++at)
      page.objects.push_back(at->second.info);
    return page;
  }
  Answer<Ok> remove(std::string_view key, const bucket::Limits&) override {
    ++requests;
    objects.erase(std::string(key));
    return Ok{};
  }
  const std::string& url() const override { return url_; }

 private:
  std::string url_ = "s3://test";
  std::int64_t tags_ = 0;
};

inline constexpr WallMillis new_year{1'767'225'600'000};  // 2026-01-01
inline constexpr Duration one_minute = seconds(60), one_day = seconds(86'400);

inline std::unique_ptr<TopicTable> open_table(bucket::Bucket& bucket, WallMillis now,
                                              const TableRules& rules = {.history = seconds(1800)}) {
  auto table =
      TopicTable::open({&bucket, "t"}, rules, "0123abcd-0000-4000-8000-000000000000", now, [] { return true; });
  ASSERT(table);
  return std::move(*table);
}

// It reaches the records of partition 0 below `end`.
inline Erasure erasure_of(const std::string& id, const std::string& field, const std::string& value, bool anywhere,
                          std::int64_t end) {
  return {{id, "t", "salt", {{field, digests_of("salt", value)}}, anywhere, {end}}, {.ends = {end}}};
}

// Appends an event to partition 0.
inline void add_event(TopicTable& table, WallMillis at, std::string_view key, std::string_view value) {
  table.add({0, table.pending().positions[0].next++, at.value(), key, value});
}

inline void commit_one(TopicTable& table, WallMillis now, std::string_view value = R"({"n":1})") {
  add_event(table, now, "site/device", value);
  ASSERT(table.commit(now));
}

inline void tidy_up(TopicTable& table, WallMillis now) {
  for (bool busy = true; busy;) {
    const auto step = table.tidy(now);
    ASSERT(step);
    busy = *step;
  }
}

inline Status append_file(std::string_view file, const Columns& columns, Rows& rows) {
  const auto footer = TAKE(parquet::read_footer(file, columns));
  for (const parquet::Group& group : footer.groups)
    TRY(parquet::read_group(file.substr(std::min(group.offset, file.size()), group.bytes), footer, group, columns,
                            rows));
  return Ok{};
}

// The offsets of the rows in a version's current snapshot.
inline Result<std::multiset<std::int64_t>> offsets_in(MemoryBucket& bucket, const Metadata& metadata) {
  const Folder folder{&bucket, "t"};
  const auto contents = TAKE(folder.read_contents(metadata));
  Rows rows;
  for (const auto& manifest : contents.manifests)
    for (const DataFile& file : manifest->files) {
      const auto bytes = TAKE(folder.get(file.name));
      TRY(append_file(bytes, metadata.columns, rows));
    }
  const auto& offsets = rows.cells(fixed::offset).values;
  return std::multiset<std::int64_t>(offsets.begin(), offsets.end());
}

}  // namespace edgelog::lake
