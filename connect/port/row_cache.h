#pragma once
// The last row of each key, for tables of any size. It does not outlive its process. One thread.
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace edgelog::connect {

class RowCache {
 public:
  struct Entry {
    std::string json, position;
  };
  virtual ~RowCache() = default;
  // Call it before anything else.
  virtual Status clear() = 0;
  virtual Status put(std::string_view key, std::string_view json, std::string_view position) = 0;
  virtual Status erase(std::string_view key) = 0;
  virtual Result<std::optional<Entry>> get(std::string_view key) = 0;
};

}  // namespace edgelog::connect
