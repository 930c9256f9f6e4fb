#pragma once
// What the user says about a file, as the flags have it. Whatever is empty is found from the file.
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/json/reader.h"

namespace edgelog::ops::importing {

// The rules of 0.7 only serve to recognise its imports.
enum class FileRules : unsigned char { present, of_0_7 };

using FieldKinds = std::map<std::string, std::set<json::Kind>>;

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
  FieldKinds stored = {};  // of the events that the file replaces; a column of such a name becomes that field again
};

}  // namespace edgelog::ops::importing
