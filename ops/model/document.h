#pragma once
// Writes the members of a JSON object. Negative counts and rates are unknown, and become null.
#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/json/builder.h"

namespace edgelog::ops {

class Document;
using Members = std::function<void(Document&)>;
// The object with these members.
std::string document(const Members& members);

class Document {
 public:
  void put(std::string_view name, std::string_view text);
  void put(std::string_view name, std::int64_t count);
  void put(std::string_view name, std::same_as<bool> auto flag) { put_json(name, flag ? "true" : "false"); }
  void put_rate(std::string_view name, double rate);
  void put_texts(std::string_view name, const std::vector<std::string>& texts);
  void put_json(std::string_view name, std::string_view json) { object_.raw(name, json); }

  void put_object(std::string_view name, auto members) { put_json(name, nested(members)); }
  // An array with one object for each row.
  void put_rows(std::string_view name, const auto& rows, auto members) {
    std::vector<std::string> items;
    for (const auto& row : rows) items.push_back(nested([&] { members(row); }));
    object_.array(name, items);
  }
  void put_rows(std::string_view name, const auto& rows) {
    put_rows(name, rows, [this](const auto& row) { describe(*this, row); });
  }

 private:
  friend std::string document(const Members& members);

  // Returns what `members` puts into this document, as an object of its own.
  std::string nested(auto members) {
    json::Builder outer = std::exchange(object_, {});
    members();
    return std::exchange(object_, std::move(outer)).json();
  }

  json::Builder object_;
};

}  // namespace edgelog::ops
