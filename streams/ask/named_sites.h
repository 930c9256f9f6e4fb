#pragma once
// The sites and devices to which a SELECT limits a topic, as far as its text proves that. Pure.
#include <functional>
#include <set>
#include <string>
#include <string_view>

namespace edgelog::streams {

using Names = std::set<std::string, std::less<>>;

struct NamedSites {
  Names names;             // paths, as in common/sites/key_tags.h; empty: any record may count
  bool by_column = false;  // This rests on the column `site`, which some records take from a field.
  bool any_case = false;   // The names are in lower case, and stand for every other spelling too.

  // Whether a record with this key may count.
  bool has(std::string_view key) const;
  // Whether any record of this site may.
  bool meets(std::string_view site) const;
};

// It finds =, IN, LIKE and GLOB on `site` and `key`, joined by AND and OR, in the WHERE of each use of the topic.
NamedSites sites_named(std::string_view sql, std::string_view topic);

// The same for = and IN on `device` and `key`. Empty: any device may count.
Names devices_named(std::string_view sql, std::string_view topic);

// Whether a window may give a row although no record passes the WHERE, as it does with count(*).
bool may_answer_without_records(std::string_view sql);

}  // namespace edgelog::streams
