#pragma once
// What the user says about a file, as the flags have it. Whatever is empty is found from the file.
#include <string>
#include <vector>

namespace edgelog::ops::importing {

struct FileOptions {
  std::string path;
  std::string format = {}, separator = {}, encoding = {}, columns = {};
  std::vector<std::string> time = {};
  std::string zone = {}, dates = {}, from = {}, to = {};
  std::vector<std::string> device = {};
  std::string name = {};
  bool wide = false;
  std::vector<std::string> fields = {}, set = {}, drop = {}, where = {}, text = {};
  std::string field_from = {}, decimal = {};
};

}  // namespace edgelog::ops::importing
