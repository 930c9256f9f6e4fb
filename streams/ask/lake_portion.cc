#include "streams/ask/lake_portion.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "common/text/connect_marks.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"
#include "streams/ask/lake_cells.h"
#include "streams/ask/lake_plain.h"
#include "streams/ask/lake_skipping.h"

namespace edgelog::streams {
namespace {

// After one fraction, whole numbers change no type.
unsigned with_form_of(double plain_number, unsigned forms) {
  if ((forms & bits_of(Form::fraction)) != 0) return forms;
  const bool is_whole = plain_number == static_cast<double>(static_cast<std::int64_t>(plain_number));
  return forms | bits_of(is_whole ? Form::whole : Form::fraction);
}

// It first picks the rows that the question reads, and surveys them column by column. Then the caller takes the rows
// stretch by stretch.
class PieceReader {
 public:
  struct Device {
    std::string key;
    bool has_site = false, is_wanted = false, is_read = false;
    std::optional<std::size_t> run = {}, place = {};  // in the portion's runs and partials
    Millis first_reading = end_of_time;
  };
  // Consecutive rows of one device. An odd row is a stretch of its own, and has to go to take_record().
  struct Stretch {
    Device* device = nullptr;
    std::size_t from = 0, to = 0;
    bool is_odd = false;
    bool is_inside = false;  // the period. Only consumption() reads other rows.
  };

  PieceReader(const lake::Columns& columns, const LakeFields& fields, const lake::Rows& rows, Portion& portion)
      : columns_(columns),
        fields_(fields),
        rows_(rows),
        portion_(portion),
        shortcut_(portion.shortcut()),
        width_(shortcut_.works_in_scan() ? shortcut_.numbers.size() : 0),
        is_odd_(rows.count, 0),
        microseconds_(rows, fields.time, -1'000),
        numbers_(rows.count * width_, no_number) {
    for (const lake::Cells& cells : rows.columns) cursors_.emplace_back(cells);
    for (const std::vector<std::size_t>& siblings : fields.of_field) {
      values_.emplace_back();
      for (const std::size_t column : siblings) add_value_column(column);
    }
    for (const std::size_t column : fields.odd) mark_odd(column, [](std::int64_t) { return true; });
    mark_odd(lake::fixed::tombstone, [](std::int64_t value) { return value != 0; });
    event_.source = portion.source();
    pick_rows();
    for (std::vector<ValueColumn>& siblings : values_)
      for (ValueColumn& each : siblings) survey(each);
  }

  const std::vector<Stretch>& stretches() const { return stretches_; }

  void take_typed(const Stretch& stretch) {
    stretch.device->is_read = true;
    if (!stretch.device->key.empty()) portion_.survey.note_device_of_key();
    if (shortcut_.way == Shortcut::Way::fold) return fold(stretch);
    for (std::size_t row = stretch.from; row < stretch.to; ++row) {
      if (width_ > 0 && !shortcut_.passes(&numbers_[row * width_])) continue;
      read_place_and_times(row);
      store(*stretch.device, [&](ByteWriter& to) { pack_values(row, to); });
    }
  }

  void take_record(const Stretch& stretch, const lake::Event& record) {
    read_place_and_times(stretch.from);
    Event event = event_;
    event.partition = record.partition;
    event.offset = record.offset;
    event.key = record.key.value_or("");
    event.value = record.value;
    const bool is_row =
        std::ranges::count(record.headers, std::string_view(text::mirror_header), &lake::EventHeader::name) > 0;
    const auto value = portion_.admit(event, is_row ? Origin::source : Origin::other);
    if (!value) return;
    const auto put_json = [&](ByteWriter& to) { to.put_bytes(*value); };
    if (stretch.device->key == event.key) return store(*stretch.device, put_json);
    Device unnamed{std::string(event.key)};  // Its key is not UTF-8.
    store(unnamed, put_json);
  }

  void finish() {
    for (const std::vector<ValueColumn>& siblings : values_)
      for (const ValueColumn& each : siblings)
        if (each.seen.forms != 0) portion_.survey.learn_column(each.column.field, each.seen);
    for (const auto& [place, device] : devices_) {
      if (device.is_read && device.has_site) portion_.survey.note_site_of_key();
      if (device.first_reading < end_of_time) portion_.first_readings.add(device.key, device.first_reading);
    }
    portion_.runs.close();
  }

 private:
  using Place = std::pair<std::int64_t, std::int64_t>;  // site and device in their dictionaries, or -1

  Millis time_of(std::size_t row) const { return microseconds_[row] / 1'000; }

  void mark_odd(std::size_t column, const auto& is_odd) {
    const lake::Cells& cells = rows_.columns[column];
    const std::span<const std::int64_t> values = cells.values;
    for (std::size_t i = 0; i < values.size(); ++i)
      if (is_odd(values[i])) is_odd_[cells.rows[i]] = 1;
  }

  void add_value_column(std::size_t column) {
    if (!rows_.uses(column)) return;
    const lake::Cells& cells = rows_.columns[column];
    values_.back().push_back({columns_[column], cells, CellCursor(cells), std::vector<Form>(cells.texts.size())});
    const lake::Type type = columns_[column].type;
    if (lake::holds_bytes(type) || type == lake::Type::boolean) return;
    mark_odd(column,
             [type](std::int64_t value) { return !(std::abs(number_in_cell(type, value)) < plain_number_max); });
  }

  void pick_rows() {
    const FilledColumn sites(rows_, lake::fixed::site, -1), names(rows_, lake::fixed::device, -1);
    // For each name of a device; rows come site by site.
    std::vector<std::pair<std::int64_t, Device*>> latest(rows_.columns[lake::fixed::device].texts.size() + 1);
    const Scope& scope = portion_.scope();
    std::size_t next_odd = 0;
    for (std::size_t row = 0, end = 0; row < rows_.count; row = end) {
      const Place place{sites[row], names[row]};
      auto& [site, device] = latest[static_cast<std::size_t>(place.second + 1)];
      if (device == nullptr || site != place.first) device = &device_at(place, row);
      site = place.first;
      end = row + 1;
      if (next_odd <= row) next_odd = std::min(is_odd_.find(1, row), rows_.count);
      if (next_odd == row || time_of(row) < 0) {
        stretches_.push_back({device, row, end, true});
      } else if (device->is_wanted && scope.reads(time_of(row))) {
        while (end < next_odd && sites[end] == place.first && names[end] == place.second) ++end;
        pick_times({device, row, end});
      }
    }
  }

  // Mostly all rows of a device lie in the period.
  void pick_times(Stretch rows) {
    std::int64_t least = INT64_MAX, greatest = INT64_MIN;
    for (std::size_t row = rows.from; row < rows.to; ++row) {
      least = std::min(least, microseconds_[row]);
      greatest = std::max(greatest, microseconds_[row]);
    }
    const Millis oldest = least / 1'000, newest = greatest / 1'000;
    const Scope& scope = portion_.scope();
    const bool are_read = oldest >= 0 && scope.reads(oldest) && scope.reads(newest);
    rows.is_inside = scope.is_inside(oldest) && scope.is_inside(newest);
    if (are_read && (rows.is_inside || newest < scope.times.from || oldest >= scope.times.to)) {
      stretches_.push_back(rows);
      if (rows.is_inside) count(rows, oldest, newest);
    } else if (const std::size_t middle = (rows.from + rows.to) / 2; middle > rows.from) {
      pick_times({rows.device, rows.from, middle});
      pick_times({rows.device, middle, rows.to});
    } else if (oldest < 0) {
      stretches_.push_back({rows.device, rows.from, rows.to, true});
    }
  }

  Device& device_at(Place place, std::size_t row) {
    const auto [found, is_new] = devices_.try_emplace(place);
    Device& device = found->second;
    if (!is_new) return device;
    device.key = lake::key_of(rows_, row);
    device.has_site = place.first >= 0;
    device.is_wanted = portion_.scope().sites.has(device.key) && portion_.scope().has_device(device.key);
    return device;
  }

  void count(const Stretch& stretch, Millis oldest, Millis newest) {
    PeriodCounts& counts = portion_.counts;
    portion_.heard = true;
    counts.records += stretch.to - stretch.from;
    counts.oldest = std::min(counts.oldest, oldest);
    counts.newest = std::max(counts.newest, newest);
    for (std::size_t row = stretch.from; uncertain_ && row < stretch.to; ++row)
      counts.uncertain += uncertain_->value_or(row, 0) != 0 ? 1U : 0U;
  }

  // Calls `visit` with each cell of a picked row, its row and its device.
  void for_each_cell(const lake::Cells& cells, const auto& visit) const {
    const std::span<const std::uint32_t> rows = cells.rows;
    const std::span<const std::int64_t> values = cells.values;
    std::size_t i = 0;
    for (const Stretch stretch : stretches_) {
      if (stretch.is_odd) continue;
      while (i < rows.size() && rows[i] < stretch.from) ++i;
      for (; i < rows.size() && rows[i] < stretch.to; ++i) visit(values[i], rows[i], *stretch.device);
    }
  }

  // It also fills in the numbers of the shortcut.
  void survey(ValueColumn& column) {
    const auto slot =
        static_cast<std::size_t>(std::ranges::find(shortcut_.numbers, column.column.field, &Shortcut::Number::field) -
                                 shortcut_.numbers.begin());
    const bool looks_back = portion_.scope().looks_back();
    double* const numbers = slot < width_ ? numbers_.data() + slot : nullptr;
    const auto note_number = [this, numbers, looks_back, width = width_](double number, std::size_t row,
                                                                         Device& device) {
      if (numbers != nullptr) numbers[row * width] = number;
      if (looks_back) device.first_reading = std::min(device.first_reading, time_of(row));
    };
    if (column.holds_numbers()) {
      unsigned forms = 0;
      for_each_cell(column.cells, [&, type = column.column.type](std::int64_t value, std::size_t row, Device& device) {
        const double number = number_in_cell(type, value);  // It is a plain one.
        forms = with_form_of(number, forms);
        note_number(number, row, device);
      });
      column.seen.forms = forms;
      return;
    }
    for_each_cell(column.cells, [&](std::int64_t value, std::size_t row, Device& device) {
      const Form form = column.form_of_cell(value);
      column.seen.add(form, form == Form::placeholder ? column.cells.text(value) : "");
      if (form == Form::numeral) note_number(reading_in(column.text_of_cell(value)), row, device);
    });
  }

  void fold(const Stretch& stretch) {
    if (!stretch.is_inside) return;
    Device& device = *stretch.device;
    if (!device.place) device.place = portion_.partials.place_of(device.key);
    const auto time_at = [&](std::size_t i) { return time_of(stretch.from + i); };
    portion_.partials.add_all(*device.place, stretch.to - stretch.from, time_at,
                              numbers_.data() + stretch.from * width_);
  }

  void read_place_and_times(std::size_t row) {
    event_.event_time = cursors_[lake::fixed::event_time].time(row);
    event_.arrival_time = cursors_[lake::fixed::arrival_time].time(row);
    event_.time = fields_.time == lake::fixed::event_time ? event_.event_time : event_.arrival_time;
    event_.time_uncertain = fields_.uncertain && cursors_[*fields_.uncertain].value_or(row, 0) != 0;
    event_.partition = static_cast<std::int32_t>(cursors_[lake::fixed::partition].value_or(row, 0));
    event_.offset = cursors_[lake::fixed::offset].value_or(row, 0);
  }

  static void pack_field(std::vector<ValueColumn>& siblings, std::size_t row, ByteWriter& to) {
    for (ValueColumn& column : siblings)
      if (const std::int64_t* const value = column.cursor.at(row)) return column.pack_value(*value, to);
    to.put(ValueTag::null);
  }

  void pack_values(std::size_t row, ByteWriter& to) {
    for (std::vector<ValueColumn>& siblings : values_) pack_field(siblings, row, to);
  }

  void store(Device& device, const auto& put_value) {
    device.is_read = true;
    if (!device.run) device.run = portion_.runs.begin_run(event_.source, device.key);
    portion_.runs.add(portion_.outline(), *device.run, event_, put_value);
  }

  const lake::Columns& columns_;
  const LakeFields& fields_;
  const lake::Rows& rows_;
  Portion& portion_;
  const Shortcut& shortcut_;
  const std::size_t width_;  // how many numbers the shortcut needs of each row
  std::string is_odd_;       // 1 or 0 for each row
  const FilledColumn microseconds_;
  std::vector<double> numbers_;
  std::optional<CellCursor> uncertain_ = fields_.uncertain && rows_.uses(*fields_.uncertain)
                                             ? std::optional(CellCursor(rows_.columns[*fields_.uncertain]))
                                             : std::nullopt;
  std::vector<CellCursor> cursors_;
  std::vector<std::vector<ValueColumn>> values_;  // by field
  std::map<Place, Device> devices_;
  std::vector<Stretch> stretches_;
  Event event_;  // of the present row, without its key and value
};

Status take_rows(const ops::Archive& archive, const lake::Piece& piece, const LakeFields& fields, Portion& portion) {
  const auto rows = TAKE(archive.read(piece, fields.all));
  if (rows.count == 0) return Ok{};
  PieceReader reader(archive.columns(), fields, rows, portion);
  lake::RecordMaker records(archive.columns());
  Result<lake::Rows> whole = lake::Rows{};
  for (const PieceReader::Stretch& stretch : reader.stretches()) {
    if (!stretch.is_odd) {
      reader.take_typed(stretch);
      continue;
    }
    if (whole->count == 0) whole = archive.read(piece, records.needed());
    if (!whole) return whole.error();
    ASSERT(whole->count == rows.count);  // An archive is one version of its table.
    reader.take_record(stretch, records.make(*whole, stretch.from));
  }
  reader.finish();
  return Ok{};
}

}  // namespace

Status take_piece(const ops::Archive& archive, const lake::Piece& piece, const LakeFields& fields, Portion& portion) {
  if (!may_have_keys_of(portion.scope(), piece)) return Ok{};
  const auto was_plain = TAKE(take_plain_piece(archive, piece, fields, portion));
  return was_plain ? Status(Ok{}) : take_rows(archive, piece, fields, portion);
}

}  // namespace edgelog::streams
