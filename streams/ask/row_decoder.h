#pragma once
// Makes the SELECT's rows of a period's stored events, whether they hold JSON or the typed values of the lake. Each
// thread needs its own; it asks the SELECT only for its columns.
#include <string>
#include <vector>

#include "streams/ask/period.h"
#include "streams/ask/typed_values.h"
#include "streams/engine/evaluator.h"

namespace edgelog::streams {

class RowDecoder {
 public:
  RowDecoder(const Query& query, Select& select, const Period& period);

  // The row is valid until the next call. Null: the event has none, and skipped() counts it if it is in the period.
  const StoredRow* decode(const Event& event);
  // Appends the cells of an event that has typed values, wherever its time lies.
  void put_typed(const Event& event, ByteWriter& to);
  const Skipped& skipped() const { return skipped_; }

 private:
  struct Layout {
    std::size_t values = 0;             // of a row of the lake
    std::vector<std::size_t> places;    // of each declared field among those; `values` if the lake lacks it
    const Field* own_site = nullptr;    // Some events have no site but this field. The others get their key's there.
    const Field* own_device = nullptr;  // Likewise.
    std::vector<EventColumn> event_columns;

    // What the key gives for this field, if it is one of those two.
    std::optional<std::string_view> part_of_key(const Field* field, std::string_view key) const;
  };
  struct TypedValue {
    ValueTag tag = ValueTag::null;
    double number = 0;
    std::string_view text = {};
  };

  Result<StoredRow> decode_json(Event event);
  void unpack_values(std::string_view bytes, std::size_t count);
  void put_value(const TypedValue& value, Type type, ByteWriter& to);
  void add_typed(const TypedValue& value, Type type);

  const Query& query_;
  const Period& period_;
  Evaluator evaluator_;
  std::vector<Layout> layouts_;     // by source
  std::vector<TypedValue> values_;  // of the present row
  ByteWriter typed_row_;
  std::string cells_, spelled_;
  StoredRow row_;
  Skipped skipped_;
};

}  // namespace edgelog::streams
