#pragma once
// Learns the fields of a topic and their types from its records, and cuts each record down to the fields that a SELECT
// names. One thread.
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/sites/field_tags.h"
#include "streams/ask/field_use.h"
#include "streams/query/decoder.h"

namespace edgelog::streams {

class Survey {
 public:
  explicit Survey(std::string_view sql);

  // Sets `reduced` to a JSON object of the wanted fields. Fails if `value` is no JSON object.
  Status take(std::string_view value, std::string& reduced);
  // Learns from a record that the SELECT does not get. False if it is no JSON object.
  bool learn(std::string_view value);
  // Whether the record has a wanted field in a form that is still unknown.
  bool would_learn(std::string_view value);
  // The tags of the batches in which a wanted field has a new form.
  std::vector<sites::Tag> tags() const;
  // Whether it matters which field came first: for *, or to choose between two spellings.
  bool depends_on_order() const;
  // Takes the order of the fields from a survey of the same SELECT, and what else that has learned.
  void put_behind(Survey& earlier);
  // Learns what a survey of the same SELECT has learned from later records.
  void merge(const Survey& later);
  // The wanted fields, each with a type that all its values have.
  std::vector<Field> fields() const;
  // Says which wanted fields SQL cannot reach, because another one has their name.
  std::vector<std::string> hidden_fields() const;
  // Says which fields take the place of site, device or event_time.
  std::vector<std::string> hiding_fields() const;
  // Says how many values of each reading count as NULL.
  std::vector<std::string> stray_words() const;
  // All fields, separated by commas.
  std::string names() const;

 private:
  struct Seen {
    std::string name, lower, label;  // the label is the name in JSON, with its colon
    bool wanted = false;
    unsigned forms = 0;       // a bit for each sites::Form
    std::uint64_t words = 0;  // placeholders, in the records that the SELECT gets
    std::string first_word = {};
  };
  Status read_members(std::string_view value);
  bool wants(std::string_view name) const;
  // Null if there are too many fields.
  Seen* find(std::string_view name, std::size_t position);
  // The field that the SELECT gets for this one's name; null if that is a column of every record.
  const Seen* column_for(const Seen& field) const;

  bool wants_all_ = false;
  std::set<std::string> words_;      // of the SELECT, in lower case
  std::set<std::string> spellings_;  // the same, as they are written
  std::vector<Seen> seen_;
  std::map<std::string, std::size_t, std::less<>> indexes_;  // in seen_
  std::vector<std::size_t> guesses_;                         // the same, for each member of the last record
  Decoder decoder_;
  std::vector<json::Field> members_;
};

}  // namespace edgelog::streams
