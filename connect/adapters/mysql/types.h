#pragma once
// MySQL's types as a sink sees them: which values a column keeps unchanged, and how a statement spells one. Pure.
#include <string>
#include <string_view>

#include "connect/core/row.h"

namespace edgelog::connect::mysql {

// A column in the words of SHOW FULL COLUMNS.
struct Definition {
  std::string name;
  std::string type;            // such as "int(10) unsigned"
  std::string collation = {};  // empty unless it holds text
  std::string comment = {};
  std::string extra = {};  // in lower case, such as "auto_increment"
  bool nullable = true, has_default = false;
  bool checked_as_json = false;  // MariaDB's JSON is a LONGTEXT with a CHECK
  bool readable = true;          // by this user

  std::string_view type_name() const { return std::string_view(type).substr(0, type.find_first_of("( ")); }
  std::string_view character_set() const { return std::string_view(collation).substr(0, collation.find('_')); }
  bool is_json() const { return checked_as_json || type_name() == "json"; }
  bool is_binary() const { return type_name().ends_with("binary") || type_name().ends_with("blob"); }
  bool numbers_itself() const { return extra.find("auto_increment") != std::string::npos; }
};

Column column_of(const Definition& definition);

// Appends `text`, which fit() or lay_out() has made for `column`, as SQL. Returns false if it is not UTF-8.
bool append_value(std::string& sql, const Column& column, std::string_view text);

// An ISO 8601 time in UTC and without a zone, which MariaDB does not read.
std::string plain_time(Type type, std::string_view time);

// SQL that reads the column, and a TIMESTAMP in UTC whatever the session's zone is.
std::string selected_in_utc(const Definition& column);

// Whether `text` has no character of four bytes, which names and the character set utf8mb3 lack.
bool fits_utf8mb3(std::string_view text);

}  // namespace edgelog::connect::mysql
