#pragma once
// Named values as application/x-www-form-urlencoded: the requests and answers of enrolment, and the register's lines.
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace edgelog::enrol {

class Form {
 public:
  using Field = std::pair<std::string, std::string>;

  Form() = default;
  Form(std::initializer_list<Field> fields) : fields_(fields) {}
  // Accepts any text: a % without two hexadecimal digits stands for itself.
  static Form parse(std::string_view text);
  // One line without spaces.
  std::string encode() const;

  void add(std::string name, std::string value) { fields_.emplace_back(std::move(name), std::move(value)); }
  void add(const std::string& name, const std::vector<std::string>& values);
  // The first value; empty or 0 if there is none.
  std::string text(std::string_view name) const;
  std::int64_t number(std::string_view name) const;
  std::vector<std::string> texts(std::string_view name) const;

 private:
  std::vector<Field> fields_;
};

}  // namespace edgelog::enrol
