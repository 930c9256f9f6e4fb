#include "streams/sql/heap.h"

#include <malloc.h>

#include <cstdlib>
#include <limits>
#include <utility>

#include "streams/sql/api.h"

namespace edgelog::streams {
namespace {

thread_local std::int64_t heap_used = 0;
thread_local std::int64_t heap_max = std::numeric_limits<std::int64_t>::max();

int heap_size(void* block) { return static_cast<int>(malloc_usable_size(block)); }

void* heap_resize(void* block, int size) {
  const int before = heap_size(block);
  if (size > before && heap_used + size - before > heap_max) return nullptr;
  void* const resized = std::realloc(block, static_cast<std::size_t>(size));
  if (resized != nullptr) heap_used += heap_size(resized) - before;
  return resized;
}

void heap_free(void* block) {
  heap_used -= heap_size(block);
  std::free(block);
}

}  // namespace

void count_sqlite_memory() {
  static const sqlite3_mem_methods methods{
      .xMalloc = [](int size) { return heap_resize(nullptr, size); },
      .xFree = heap_free,
      .xRealloc = heap_resize,
      .xSize = heap_size,
      .xRoundup = [](int size) { return (size + 7) & ~7; },
      .xInit = [](void*) { return SQLITE_OK; },
      .xShutdown = [](void*) {},
      .pAppData = nullptr,
  };
  sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
  sqlite3_config(SQLITE_CONFIG_MALLOC, &methods);
}

HeapLimit::HeapLimit(std::size_t bytes)
    : outer_(std::exchange(heap_max, heap_used + static_cast<std::int64_t>(bytes))) {}
HeapLimit::~HeapLimit() { heap_max = outer_; }

}  // namespace edgelog::streams
