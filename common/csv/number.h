#pragma once
// Numbers as people and spreadsheets write them: 21.5, 21,5, 1.234,5, 1 234.5, (3.50), 12-. A cell such as 1,234 has
// two readings: the other cells of its column decide, or the profile; nothing is guessed.
#include <string>
#include <string_view>

namespace edgelog::csv {

enum class Decimal : unsigned char { unknown, point, comma };

enum class Reading : unsigned char {
  good,
  blank,      // nothing, or what stands for it
  other,      // it is no number, or no time
  undecided,  // it has two readings, and nothing of its column says which is meant
  opposed     // it contradicts what is known of its column
};

// One column of one file. Cells are trimmed.
class NumberColumn {
 public:
  explicit NumberColumn(Decimal decimal = Decimal::unknown) : decimal_(decimal) {}

  // Good: `json` is replaced by the number, as it stands where that is valid JSON.
  Reading read(std::string_view cell, std::string& json);
  Decimal decimal() const { return decimal_; }
  void decide(Decimal decimal) { decimal_ = decimal; }

 private:
  Decimal decimal_;
};

// What the cell alone proves about its column's decimal sign.
Decimal decimal_sign(std::string_view cell);

}  // namespace edgelog::csv
