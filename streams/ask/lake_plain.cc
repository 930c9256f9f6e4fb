#include "streams/ask/lake_plain.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "lake/reader/whole_piece.h"
#include "lake/rows/fixed_columns.h"
#include "lake/scan/record_maker.h"
#include "streams/ask/lake_cells.h"
#include "streams/query/cells.h"

namespace edgelog::streams {
namespace {

struct PlainColumn {
  std::size_t column = 0;
  std::size_t number = 0;  // in Shortcut::numbers
  double least = 0, greatest = 0;
};

std::optional<PlainColumn> plain_column(const lake::Column& column, const lake::parquet::Chunk& chunk,
                                        const Shortcut& shortcut) {
  const auto number = std::ranges::find(shortcut.numbers, column.field, &Shortcut::Number::field);
  const bool has_numbers = column.type == lake::Type::number || column.type == lake::Type::integer;
  if (number == shortcut.numbers.end() || !has_numbers || !chunk.bounds) return std::nullopt;
  const auto number_in = [&](std::string_view bound) {
    return bound.size() == sizeof(double) ? number_in_cell(column.type, unpack<std::int64_t>(bound)) : no_number;
  };
  const PlainColumn plain{chunk.column, static_cast<std::size_t>(number - shortcut.numbers.begin()),
                          number_in(chunk.bounds->first), number_in(chunk.bounds->second)};
  const bool is_short = plain.least > -plain_number_max && plain.greatest < plain_number_max;
  return is_short ? std::optional(plain) : std::nullopt;
}

// The end of the rows, from `from` on, that have its value.
std::size_t end_of_run(std::span<const std::int64_t> values, std::size_t from, std::size_t end) {
  if (values.empty()) return end;
  const auto rest = values.subspan(from, end - from);
  const auto other = std::ranges::find_if(rest, [first = rest[0]](std::int64_t value) { return value != first; });
  return from + static_cast<std::size_t>(other - rest.begin());
}

class PlainGroup {
 public:
  PlainGroup(const lake::Columns& columns, const lake::parquet::Group& group, const LakeFields& fields,
             Portion& portion)
      : columns_(columns),
        group_(group),
        fields_(fields),
        portion_(portion),
        shortcut_(portion.shortcut()),
        oldest_(group.span_of(fields.time).first / 1'000),
        newest_(group.span_of(fields.time).second / 1'000) {}

  // It leaves tombstones to take(), since a column of booleans has no bounds.
  bool prove() {
    if (!shortcut_.works_in_scan() || !is_in_scope() || has_odd_rows() || !find_plain_columns()) return false;
    is_ruled_out_ = fails_filter();
    return is_ruled_out_ || shortcut_.folds();
  }

  std::vector<std::size_t> needed_columns() const {
    std::vector<std::size_t> needed;
    if (!has_field_in_every_row()) needed.push_back(lake::fixed::tombstone);
    if (is_ruled_out_) return needed;
    if (shortcut_.place != Shortcut::Place::none) needed.push_back(lake::fixed::site);
    if (shortcut_.place == Shortcut::Place::key) needed.push_back(lake::fixed::device);
    if (shortcut_.grain.period_of(oldest_).to <= newest_) needed.push_back(fields_.time);
    for (const PlainColumn& each : plain_) needed.push_back(each.column);
    return needed;
  }

  // `rows` has the needed columns. An erasure may have arrived since prove().
  bool take(const lake::Rows& rows) {
    const auto is_set = [](std::int64_t value) { return value != 0; };
    if (rows.count != group_.rows || std::ranges::any_of(rows.columns[lake::fixed::tombstone].values, is_set))
      return false;
    count();
    if (!is_ruled_out_) fold(rows);
    return true;
  }

 private:
  bool is_in_scope() const {
    const Scope& scope = portion_.scope();
    const auto is_asked = [&](Millis time) { return scope.reads(time) && scope.is_inside(time); };
    return scope.sites.names.empty() && scope.devices.empty() && !scope.looks_back() &&
           !group_.has_nulls(fields_.time) && oldest_ > 0 && newest_ < calendar_end && is_asked(oldest_) &&
           is_asked(newest_);
  }

  bool has_odd_rows() const {
    const auto has_cells = [this](std::size_t column) { return group_.chunk(column) != nullptr; };
    return std::ranges::any_of(fields_.odd, has_cells) || (fields_.uncertain && has_cells(*fields_.uncertain)) ||
           group_.has_nulls(lake::fixed::site) || group_.has_nulls(lake::fixed::device);
  }

  bool find_plain_columns() {
    for (const std::vector<std::size_t>& siblings : fields_.of_field)
      for (const std::size_t column : siblings) {
        const lake::parquet::Chunk* const chunk = group_.chunk(column);
        if (chunk == nullptr) continue;
        const auto plain = plain_column(columns_[column], *chunk, shortcut_);
        if (!plain) return false;
        plain_.push_back(*plain);
      }
    return true;
  }

  // NULL fails every comparison.
  bool fails_filter() const {
    for (std::size_t i = 0; i < shortcut_.numbers.size(); ++i) {
      const Shortcut::Number& number = shortcut_.numbers[i];
      const auto may_pass = [&](const PlainColumn& each) {
        return each.number == i && each.greatest >= number.least && each.least <= number.greatest;
      };
      if (number.is_limited() && std::ranges::none_of(plain_, may_pass)) return true;
    }
    return false;
  }

  // A tombstone has none.
  bool has_field_in_every_row() const {
    return std::ranges::any_of(plain_, [this](const PlainColumn& each) { return !group_.has_nulls(each.column); });
  }

  // A fraction changes a type only beside a long number, and that voids the shortcut.
  void count() {
    portion_.heard = true;
    portion_.counts.merge({.records = group_.rows, .oldest = oldest_, .newest = newest_, .skipped = {}});
    portion_.survey.note_site_of_key();
    portion_.survey.note_device_of_key();
    for (const PlainColumn& each : plain_)
      portion_.survey.learn_column(columns_[each.column].field, {bits_of(Form::whole)});
  }

  // Those of the rows [from, to), row by row.
  const double* numbers_of(const lake::Rows& rows, std::size_t from, std::size_t to) {
    const std::size_t width = shortcut_.numbers.size();
    numbers_.assign((to - from) * width, no_number);
    for (const PlainColumn& each : plain_) {
      const lake::Cells& cells = rows.columns[each.column];
      const lake::Type type = columns_[each.column].type;
      const std::int64_t* const values = cells.values.data();
      double* const first = numbers_.data() + each.number;
      if (cells.values.size() == rows.count) {
        for (std::size_t row = from; row < to; ++row) first[(row - from) * width] = number_in_cell(type, values[row]);
        continue;
      }
      for (std::size_t i = cells.first_from(from); i < cells.rows.size() && cells.rows[i] < to; ++i)
        first[(cells.rows[i] - from) * width] = number_in_cell(type, values[i]);
    }
    return numbers_.data();
  }

  // The columns of key and time that were read have a cell in each row.
  void fold(const lake::Rows& rows) {
    constexpr std::size_t block_rows = 1'024;  // Their numbers stay in the processor's first cache.
    const std::span<const std::int64_t> microseconds = rows.columns[fields_.time].values;
    for (std::size_t from = 0, to = 0; from < rows.count; from = to) {
      to = end_of_run(rows.columns[lake::fixed::device].values, from,
                      std::min(end_of_site(rows, from), from + block_rows));
      const std::size_t place = place_at(rows, from);
      const double* const first = numbers_of(rows, from, to);
      const auto own_time = [&](std::size_t i) { return microseconds[from + i] / 1'000; };
      if (microseconds.empty())
        portion_.partials.add_all_at(place, to - from, oldest_, first);
      else
        portion_.partials.add_all(place, to - from, own_time, first);
    }
  }

  std::size_t end_of_site(const lake::Rows& rows, std::size_t row) {
    if (site_end_ <= row) site_end_ = end_of_run(rows.columns[lake::fixed::site].values, row, rows.count);
    return site_end_;
  }

  std::size_t place_at(const lake::Rows& rows, std::size_t row) {
    const auto [found, is_new] =
        places_.try_emplace({rows.cell(lake::fixed::site, row), rows.cell(lake::fixed::device, row)});
    if (is_new) found->second = portion_.partials.place_of(lake::key_of(rows, row));
    return found->second;
  }

  using KeyCell = std::optional<std::int64_t>;

  const lake::Columns& columns_;
  const lake::parquet::Group& group_;
  const LakeFields& fields_;
  Portion& portion_;
  const Shortcut& shortcut_;
  const Millis oldest_, newest_;
  std::vector<PlainColumn> plain_;
  bool is_ruled_out_ = false;  // No row passes the WHERE.
  std::size_t site_end_ = 0;
  std::vector<double> numbers_;
  std::map<std::pair<KeyCell, KeyCell>, std::size_t> places_;  // by site and device
};

}  // namespace

Result<bool> take_plain_piece(const ops::Archive& archive, const lake::Piece& piece, const LakeFields& fields,
                              Portion& portion) {
  PlainGroup group(archive.columns(), *piece.group, fields, portion);
  if (!group.prove()) return false;
  if (auto is_whole = ops::gives_every_row(archive, piece); !is_whole || !*is_whole) return is_whole;
  const auto rows = TAKE(archive.read(piece, group.needed_columns()));
  return group.take(rows);
}

}  // namespace edgelog::streams
