#pragma once
// Whether a value fits a column of an array, composite or range type. Each part is held to the rules of a
// column of its own type, because PostgreSQL would round, cut or drop it without an error. One thread.
#include <string_view>

#include "common/json/reader.h"
#include "connect/core/fit.h"
#include "connect/core/row.h"

namespace edgelog::connect {

class PartFitter {
 public:
  // The worst of the parts. `special_values`: "NaN", "infinity" and the like are values.
  Fits worst_fit(const Column& column, const Value& value, bool special_values);

 private:
  Fits part(const Column& column, const Value& value, bool special_values);
  Fits elements(const Column& element, std::string_view array, bool special_values, int dimensions);
  Fits attributes(const Column& composite, std::string_view object, bool special_values);
  Fits bounds(const Column& subtype, std::string_view ranges);
  Fits literal(const Column& column, std::string_view text);

  json::Reader reader_;
};

}  // namespace edgelog::connect
