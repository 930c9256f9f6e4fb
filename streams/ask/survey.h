#pragma once
// Learns the fields of a topic and their types from its records, and cuts each record down to the fields that a SELECT
// names. One thread.
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "streams/ask/field_use.h"
#include "streams/query/decoder.h"

namespace edgelog::streams {

class Survey {
 public:
  explicit Survey(std::string_view sql);

  // Sets `reduced` to a JSON object of the wanted fields. Fails if `value` is no JSON object.
  Status take(std::string_view value, std::string& reduced);
  // Learns what a survey of the same SELECT has learned from later records.
  void merge(const Survey& later);
  // The wanted fields, each with a type that all its values have.
  std::vector<Field> fields() const;
  // Whether a wanted field has words such as "unavailable", which one number in another record would turn into NULL.
  bool has_undecided_words() const;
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
    bool numbers = false, texts = false, booleans = false, nested = false;
    bool fractions = false, wide = false, beyond_integers = false;  // of its numbers; wide: a double may round it
    // Of its texts. A word has no digit, and a code has one without being a plain number.
    bool codes = false, only_placeholders = true;
    std::uint64_t words = 0;
    std::string first_word = {};

    void note(const json::Value& value);
    void note_text(std::string_view value);
  };
  Type type_of(const Seen& field) const;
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
