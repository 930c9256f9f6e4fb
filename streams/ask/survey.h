#pragma once
// Learns the fields of a topic and their types from its records, and cuts each record down to the fields that a SELECT
// names. One thread.
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "streams/ask/field_use.h"
#include "streams/ask/form.h"
#include "streams/engine/event.h"
#include "streams/query/decoder.h"

namespace edgelog::streams {

// A source connector copies the rows of a table, whose columns keep their names.
enum class Origin : unsigned char { other, source };

// The built-in columns win over an event's own fields. Those get the names site_text, device_text, event_time_text and
// arrival_time_text, as in the lake. This returns the field for such a name in lower case, and else nothing.
std::string_view field_behind(std::string_view name);
// An event's field is the site only if the key has none, or a query has computed the event for a window.
bool may_name_own_site(const Event& event);
// For the other columns. Results and rows keep their fields, as in sinks, and a record without a key keeps its device.
bool keeps_own_field(const Event& event, Origin origin, std::string_view column);

// What some values of one field have shown.
struct FieldForms {
  unsigned forms = 0;       // see bits_of()
  std::uint64_t words = 0;  // placeholders
  std::string first_word = {};

  void add(Form form, std::string_view text);
  void merge(const FieldForms& later);
};

class Survey {
 public:
  explicit Survey(std::string_view sql);

  // Sets `reduced` to a JSON object of the wanted fields. Fails if the event's value is no JSON object.
  Status take(const Event& event, Origin origin, std::string& reduced);
  // Whether the event that it took last has a number in a wanted field.
  bool took_number() const { return has_number(taken_forms_); }
  // The members of that event, as long as its value lives.
  const std::vector<json::Field>& members() const { return members_; }
  // Learns from a record that the SELECT does not get.
  void learn(const Event& event, Origin origin);
  // The same for one field, whose name is in lower case. False if the value lacks it.
  bool learn_field(std::string_view value, std::string_view name);
  // Learns from a column of the lake.
  void learn_column(std::string_view name, const FieldForms& values);
  // Some events have the site of their key.
  void note_site_of_key() { has_site_of_key_ = true; }
  void note_device_of_key() { has_device_of_key_ = true; }
  // The value's member of this name in lower case; null if there is none. It is valid until the next call.
  const json::Field* member_of(std::string_view value, std::string_view name);

  bool wants(std::string_view name) const;
  bool has_word(const std::string& lower_case) const { return words_.contains(lower_case); }  // in the SELECT
  // Whether the SELECT names `site`, and this field would take that column's place.
  bool is_site(std::string_view name) const;
  // Whether some events have the device of their key. They get it in a field `device` that others have kept.
  bool has_device_of_key() const { return has_device_of_key_; }
  // Whether the SELECT may see that this field has to yield to a built-in column.
  bool may_rename(std::string_view name) const;
  bool has_field(std::string_view lower_case) const;
  // False once a field has this name in another case, or a value with which it cannot be a number or a reading.
  bool may_be_number(std::string_view name) const;
  // A name such as site_text that the SELECT reads; empty if there is none.
  std::string renamed_field() const;
  // A field with a unit and only words such as "unavailable" is a reading, as it would be among all sites' events.
  void expect_readings() { expects_readings_ = true; }
  // These become fields of mixed values, whose words pass through subqueries.
  void keep_words_of(std::set<std::string> names) { kept_words_ = std::move(names); }
  // Learns what a survey of the same SELECT has learned from later records.
  void merge(const Survey& later);
  // The wanted fields, each with a type that all its values have.
  std::vector<Field> fields() const;
  // Says which wanted fields SQL cannot reach, because another one has their name.
  std::vector<std::string> hidden_fields() const;
  // Says which fields take the place of site, device or event_time.
  std::vector<std::string> hiding_fields() const;
  // The first values that learn() has seen in a field `site` which the SELECT does not name, and which are not the
  // key's.
  const std::set<std::string>& passed_over_sites() const { return passed_over_sites_; }
  // Says how many values of each reading count as NULL.
  std::vector<std::string> stray_words() const;
  // All fields after the record's own columns, separated by commas.
  std::string names(std::string_view own_columns = "key, time_ms") const;

 private:
  struct Seen {
    std::string name, lower, label;  // the label is the name in JSON, with its colon
    bool wanted = false;
    FieldForms values = {};
  };
  Status read_members(std::string_view value);
  void rename_members(const Event& event, Origin origin);
  bool keeps_site(const json::Field& member, const Event& event);
  Type type_of(const Seen& seen) const;
  // Null if there are too many fields.
  Seen* find(std::string_view name, std::size_t position);
  // The field that the SELECT gets for this one's name; null if that is a column of every record.
  const Seen* column_for(const Seen& field) const;

  bool wants_all_ = false, names_site_ = false;
  bool has_site_of_key_ = false, has_device_of_key_ = false, expects_readings_ = false;
  std::vector<std::string_view> yielding_;  // the new names of the fields that the SELECT may see
  std::set<std::string_view> renamed_;      // those of them that were given
  std::set<std::string> passed_over_sites_;
  std::uint64_t overruled_sites_ = 0;  // fields that differ from the key
  unsigned taken_forms_ = 0;
  std::set<std::string> kept_words_;
  std::set<std::string> words_;      // of the SELECT, in lower case
  std::set<std::string> spellings_;  // the same, as they are written
  std::vector<Seen> seen_;
  std::map<std::string, std::size_t, std::less<>> indexes_;  // in seen_
  std::vector<std::size_t> guesses_;                         // the same, for each member of the last record
  Decoder decoder_;
  std::vector<json::Field> members_;
};

}  // namespace edgelog::streams
