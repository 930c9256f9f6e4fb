#include "streams/ask/lake_portion.h"

#include <cmath>
#include <map>

#include "common/lake/rows/fixed_columns.h"
#include "common/lake/scan/record_maker.h"
#include "streams/ask/lake_skipping.h"
#include "streams/ask/typed_values.h"
#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

// The form of a longer number depends on its digits.
constexpr double plain_number_max = 1e14;

// Finds the cells of rows that are asked for in rising order.
class CellCursor {
 public:
  explicit CellCursor(const lake::Cells& cells)
      : cells_(cells),
        values_(cells.values.data()),
        count_(cells.rows.size()),
        gapless_(count_ > 0 && cells.rows.back() == count_ - 1 ? count_ : 0) {}

  [[gnu::always_inline]] const std::int64_t* at(std::size_t row) {
    if (row < gapless_) return values_ + row;
    while (next_ < count_ && cells_.rows[next_] < row) ++next_;
    return next_ < count_ && cells_.rows[next_] == row ? values_ + next_ : nullptr;
  }
  std::int64_t value_or(std::size_t row, std::int64_t otherwise) {
    const std::int64_t* const value = at(row);
    return value != nullptr ? *value : otherwise;
  }
  Millis time(std::size_t row) {
    const std::int64_t* const microseconds = at(row);
    return microseconds != nullptr ? *microseconds / 1'000 : no_time;
  }
  std::string_view text(std::int64_t value) const { return cells_.text(value); }

 private:
  const lake::Cells& cells_;
  const std::int64_t* values_;
  std::size_t count_, gapless_;  // The rows below the second all have a cell.
  std::size_t next_ = 0;
};

double number_in_cell(lake::Type type, std::int64_t value) {
  return type == lake::Type::number ? std::bit_cast<double>(value) : static_cast<double>(value);
}

// One column of a wanted field.
struct ValueColumn {
  // Appends the cell as a typed value, and returns its form.
  Form pack_value(std::int64_t value, ByteWriter& to) {
    if (lake::holds_bytes(column.type)) return pack_bytes(value, to);
    if (column.type == lake::Type::boolean) {
      to.put(value != 0 ? ValueTag::yes : ValueTag::no);
      return noted(Form::boolean);
    }
    const double number = number_in_cell(column.type, value);
    to.put(ValueTag::number, number);
    const bool is_whole = number == static_cast<double>(static_cast<std::int64_t>(number));  // It is a plain one.
    const Form form = is_whole ? Form::whole : Form::fraction;
    seen.forms |= bits_of(form);
    return form;
  }

  Form pack_bytes(std::int64_t value, ByteWriter& to) {
    const std::string_view bytes = cells.text(value);
    to.put(column.type == lake::Type::text ? ValueTag::text : ValueTag::nested);
    to.put_text(bytes);
    if (column.type != lake::Type::text) return noted(Form::nested);
    Form& form = text_forms[static_cast<std::size_t>(value)];
    if (form == Form::null) form = form_of({column.field, {json::Kind::string, bytes, bytes}});
    return noted(form, bytes);
  }

  Form noted(Form form, std::string_view bytes = {}) {
    seen.add(form, bytes);
    return form;
  }

  const lake::Column& column;
  CellCursor cells;
  std::vector<Form> text_forms;  // by the number in its dictionary; null: not known yet
  FieldForms seen = {};
};

class PieceReader {
 public:
  PieceReader(const lake::Columns& columns, const LakeFields& fields, const lake::Rows& rows, Portion& portion)
      : columns_(columns), fields_(fields), rows_(rows), portion_(portion), is_odd_(rows.count, false) {
    for (const lake::Cells& cells : rows.columns) cursors_.emplace_back(cells);
    for (const std::vector<std::size_t>& siblings : fields.of_field) {
      values_.emplace_back();
      for (const std::size_t column : siblings) add_value_column(column);
    }
    for (const std::size_t column : fields.odd) mark_odd(column, [](std::int64_t) { return true; });
    mark_odd(lake::fixed::tombstone, [](std::int64_t value) { return value != 0; });
    latest_.resize(rows.columns[lake::fixed::device].texts.size() + 1);
    event_.source = portion.source();
  }

  // False: the row has to go to take_record().
  bool take_typed(std::size_t row) {
    read_place_and_times(row);
    if (is_odd_[row] || event_.time < 0) return false;
    Device& device = device_of(row);
    if (!device.is_wanted || !portion_.scope().reads(event_.time)) return true;
    portion_.count(event_);
    store(device, [&](ByteWriter& to) {
      if (has_number(pack_values(row, to))) device.first_reading = std::min(device.first_reading, event_.time);
    });
    return true;
  }

  void take_record(std::size_t row, const lake::Event& record) {
    Event event = event_;
    event.partition = record.partition;
    event.offset = record.offset;
    event.key = record.key.value_or("");
    event.value = record.value;
    const auto value = portion_.admit(event);
    if (!value) return;
    const auto put_json = [&](ByteWriter& to) { to.put_bytes(*value); };
    if (Device& device = device_of(row); device.key == event.key) return store(device, put_json);
    Device unnamed{std::string(event.key)};  // Its key is not UTF-8.
    store(unnamed, put_json);
  }

  void finish() {
    for (const std::vector<ValueColumn>& siblings : values_)
      for (const ValueColumn& each : siblings)
        if (each.seen.forms != 0) portion_.survey.learn_column(each.column.field, each.seen);
    for (const auto& [place, device] : devices_) {
      if (device.run && place.first >= 0) portion_.survey.note_site_of_key();
      if (portion_.scope().looks_back() && device.first_reading < end_of_time)
        portion_.first_readings.add(device.key, device.first_reading);
    }
    portion_.runs.close();
  }

 private:
  using Place = std::pair<std::int64_t, std::int64_t>;  // site and device in their dictionaries, or -1
  struct Device {
    std::string key;
    bool is_wanted = false;
    std::optional<std::size_t> run = {};
    Millis first_reading = end_of_time;
  };
  struct Latest {
    std::int64_t site = 0;
    Device* device = nullptr;
  };

  void mark_odd(std::size_t column, const auto& is_odd) {
    const lake::Cells& cells = rows_.columns[column];
    for (std::size_t i = 0; i < cells.rows.size(); ++i)
      if (is_odd(cells.values[i])) is_odd_[cells.rows[i]] = true;
  }

  void add_value_column(std::size_t column) {
    if (!rows_.uses(column)) return;
    const lake::Cells& cells = rows_.columns[column];
    values_.back().push_back({columns_[column], CellCursor(cells), std::vector<Form>(cells.texts.size())});
    const lake::Type type = columns_[column].type;
    if (lake::holds_bytes(type)) return;
    mark_odd(column,
             [type](std::int64_t value) { return !(std::abs(number_in_cell(type, value)) < plain_number_max); });
  }

  void read_place_and_times(std::size_t row) {
    event_.event_time = cursors_[lake::fixed::event_time].time(row);
    event_.arrival_time = cursors_[lake::fixed::arrival_time].time(row);
    event_.time = fields_.time == lake::fixed::event_time ? event_.event_time : event_.arrival_time;
    event_.time_uncertain = fields_.uncertain && cursors_[*fields_.uncertain].value_or(row, 0) != 0;
    event_.partition = static_cast<std::int32_t>(cursors_[lake::fixed::partition].value_or(row, 0));
    event_.offset = cursors_[lake::fixed::offset].value_or(row, 0);
  }

  Device& device_of(std::size_t row) {
    const Place place{cursors_[lake::fixed::site].value_or(row, -1), cursors_[lake::fixed::device].value_or(row, -1)};
    Latest& latest = latest_[static_cast<std::size_t>(place.second + 1)];
    if (latest.device == nullptr || latest.site != place.first) latest = {place.first, &device_at(place, row)};
    return *latest.device;
  }

  Device& device_at(Place place, std::size_t row) {
    const auto [found, is_new] = devices_.try_emplace(place);
    Device& device = found->second;
    if (!is_new) return device;
    device.key = lake::key_of(rows_, row);
    device.is_wanted = portion_.scope().sites.has(device.key) && portion_.scope().has_device(device.key);
    return device;
  }

  Form pack_field(std::vector<ValueColumn>& siblings, std::size_t row, ByteWriter& to) {
    for (ValueColumn& column : siblings)
      if (const std::int64_t* const value = column.cells.at(row)) return column.pack_value(*value, to);
    to.put(ValueTag::null);
    return Form::null;
  }

  // Returns their forms.
  unsigned pack_values(std::size_t row, ByteWriter& to) {
    unsigned forms = 0;
    for (std::vector<ValueColumn>& siblings : values_) forms |= bits_of(pack_field(siblings, row, to));
    return forms;
  }

  void store(Device& device, const auto& put_value) {
    if (!device.run) device.run = portion_.runs.begin_run(event_.source, device.key);
    portion_.runs.add(portion_.outline(), *device.run, event_, put_value);
  }

  const lake::Columns& columns_;
  const LakeFields& fields_;
  const lake::Rows& rows_;
  Portion& portion_;
  std::vector<bool> is_odd_;
  std::vector<CellCursor> cursors_;
  std::vector<std::vector<ValueColumn>> values_;  // by field
  std::map<Place, Device> devices_;
  std::vector<Latest> latest_;  // for each name of a device; rows come site by site
  Event event_;                 // of the present row, without its key and value
};

}  // namespace

Status take_piece(const ops::Archive& archive, const lake::Piece& piece, const LakeFields& fields, Portion& portion) {
  if (!may_have_keys_of(portion.scope(), piece)) return Ok{};
  const auto rows = archive.read(piece, fields.all);
  if (!rows) return rows.error();
  if (rows->count == 0) return Ok{};
  PieceReader reader(archive.columns(), fields, *rows, portion);
  lake::RecordMaker records(archive.columns());
  Result<lake::Rows> whole = lake::Rows{};
  for (std::size_t row = 0; row < rows->count; ++row) {
    if (reader.take_typed(row)) continue;
    if (whole->count == 0) whole = archive.read(piece, records.needed());
    if (!whole) return whole.error();
    ASSERT(whole->count == rows->count);  // An archive is one version of its table.
    reader.take_record(row, records.make(*whole, row));
  }
  reader.finish();
  return Ok{};
}

}  // namespace edgelog::streams
