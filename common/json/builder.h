#pragma once
// Builds one JSON object, with its members in the order of the calls.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/writer.h"

namespace edgelog::json {

class Builder {
 public:
  Builder& text(std::string_view name, std::string_view value) { return raw(name, quoted(value)); }
  Builder& integer(std::string_view name, std::int64_t value) { return raw(name, std::to_string(value)); }
  Builder& boolean(std::string_view name, bool value) { return raw(name, value ? "true" : "false"); }

  // `written` must be JSON already.
  Builder& raw(std::string_view name, std::string_view written) {
    members_ += members_.empty() ? '{' : ',';
    append_string(members_, name);
    members_.append(":").append(written);
    return *this;
  }

  // Each item must be JSON already.
  Builder& array(std::string_view name, const std::vector<std::string>& items) {
    raw(name, "[");
    for (const std::string& item : items) members_.append(&item == items.data() ? "" : ",").append(item);
    members_ += ']';
    return *this;
  }

  std::string json() const { return members_.empty() ? "{}" : members_ + '}'; }

 private:
  std::string members_;
};

}  // namespace edgelog::json
