#pragma once
// Limits the memory that SQLite allocates on this thread. SQLite's own limit is for the whole process, so one greedy
// query would make the others fail.
#include <cstddef>
#include <cstdint>

namespace edgelog::streams {

// Once, before SQLite is first used. Without it there is no limit.
void count_sqlite_memory();

class HeapLimit {
 public:
  explicit HeapLimit(std::size_t bytes);
  ~HeapLimit();
  HeapLimit(const HeapLimit&) = delete;
  HeapLimit& operator=(const HeapLimit&) = delete;

 private:
  std::int64_t outer_;
};

}  // namespace edgelog::streams
