#pragma once
// What the user says about a file, as the flags have it. Whatever is empty is found from the file.
#include <string>
#include <vector>

namespace edgelog::ops::importing {

// The rules of 0.7 only serve to recognise its imports.
enum class FileRules : unsigned char { present, of_0_7 };

struct FileOptions {
  std::string path;
  std::string format = {}, separator = {}, encoding = {}, columns = {};
  std::vector<std::string> time = {};
  std::string zone = {}, dates = {}, from = {}, to = {}, shift = {};
  std::vector<std::string> device = {};
  std::string name = {};
  bool wide = false;
  std::vector<std::string> fields = {}, set = {}, drop = {}, where = {}, text = {};
  std::string field_from = {}, decimal = {};
  std::vector<std::string> fahrenheit = {};
  std::string mean_power = {};  // start or end: amounts are mean power, and that is what their time marks
  FileRules rules = FileRules::present;
};

}  // namespace edgelog::ops::importing
