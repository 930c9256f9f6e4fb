#include "connect/core/sheet.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "common/json/writer.h"
#include "common/text/iso8601.h"
#include "common/text/numbers.h"
#include "common/text/strings.h"
#include "connect/core/event_columns.h"
#include "connect/core/fit.h"
#include "connect/core/fit_parts.h"
#include "connect/core/zoned_time.h"

namespace edgelog::connect {
namespace {

constexpr std::size_t nowhere = static_cast<std::size_t>(-1);

bool is_one_of(Type type, std::initializer_list<Type> types) { return std::ranges::count(types, type) > 0; }

// A sink may have added such a column for a field, and must not refuse the records that lack that field. The text
// columns that it adds for fields take every name.
bool is_type_of_a_field(Type type) { return is_one_of(type, {Type::float64, Type::boolean, Type::json}); }

// A column of numbers would make one device of 7, 007 and 7.0.
bool changes_name(Type type, std::string_view name) {
  if (!is_one_of(type, {Type::int64, Type::numeric, Type::float64})) return false;
  const auto number = text::to_number<std::int64_t>(name);
  return !number || std::to_string(*number) != name;
}

class Layout {
 public:
  Layout(std::span<const Row> rows, const std::vector<Column>& table, const TableRules& rules, bool whole)
      : rows_(rows), table_(table), rules_(rules) {
    for (std::size_t i = 0; i < table.size(); ++i) positions_.emplace(folded(table[i].name, rules.ignores_case), i);
    used_.assign(table.size(), false);
    for (std::size_t i = 0; i < table.size(); ++i) used_[i] = whole && !table[i].generated && !table[i].has_default;
    key_ = claim(rules.key);
    at_ = claim(rules.at);
    misfits_ = claim(rules.misfits);
    device_time_ = claim(device_time_column);
    device_clock_ = claim(device_clock_column);
    for (const std::string& name : rules.event_columns)
      (name == "site" ? site_ : name == "device" ? device_ : event_time_) = take_event_column(name);
  }

  Sheet run() {
    for (const Row& row : rows_) resolve(row);
    for (const auto& entry : wanted_) sheet_.missing.push_back({std::string(entry.second.name), entry.second.type()});
    want_device_time();
    if (!sheet_.missing.empty()) return std::move(sheet_);
    slots_.assign(table_.size(), nowhere);
    for (std::size_t i = 0; i < table_.size(); ++i) {
      if (!used_[i]) continue;
      slots_[i] = sheet_.columns.size();
      sheet_.columns.push_back(i);
      blank_.push_back(table_[i].has_default && i != key_ ? Cell::omission() : Cell{});
    }
    sheet_.cells.reserve(rows_.size() * sheet_.columns.size());
    const std::size_t* places = places_.data();
    for (std::size_t i = 0; i < rows_.size(); places += rows_[i++].fields.size()) fill(i, places);
    sheet_.uneven = sheet_.uneven || std::any_of(sheet_.cells.begin(), sheet_.cells.end(),
                                                 [](const Cell& cell) { return cell.omitted(); });
    return std::move(sheet_);
  }

 private:
  // How often a new field had a value of each type. The most frequent one decides, so that one "unavailable" does not
  // make a text of a temperature.
  struct Seen {
    std::string_view name;
    std::array<std::size_t, 5> counts{};
    Type type() const {
      const auto most = std::max_element(counts.begin(), counts.end());
      return type_of(static_cast<Json>(most - counts.begin()));
    }
  };

  std::size_t position(std::string_view name) const {
    const auto found = positions_.find(folded(name, rules_.ignores_case));
    return found == positions_.end() ? nowhere : found->second;
  }

  std::size_t claim(std::string_view name) {
    special_.push_back(folded(name, rules_.ignores_case));
    const std::size_t place = position(name);
    if (place == nowhere || table_[place].generated || claimed_.contains(place)) return nowhere;
    claimed_.insert(place);
    used_[place] = true;
    return place;
  }

  // It gets its name in lower case too, so that a field "site" adds no second column beside "Site".
  std::size_t take_event_column(const std::string& name) {
    const Column* const column = event_column_in(table_, name);
    if (column != nullptr && positions_.emplace(name, column - table_.data()).second) aliased_.insert(position(name));
    return std::ranges::count(rules_.shared_columns, name) > 0 ? position(name) : claim(name);
  }

  void want_device_time() {
    const auto has_one = [](const Row& row) { return row.device_ms || !row.device_clock.empty(); };
    if (!rules_.add_device_time || std::none_of(rows_.begin(), rows_.end(), has_one)) return;
    for (const Column& column :
         {Column{device_time_column, Type::timestamptz}, Column{device_clock_column, Type::text}})
      if (position(column.name) == nowhere && !is_reserved(column.name)) sheet_.missing.push_back(column);
  }

  // A source's row is no event, so only its own fields fill the owner's columns.
  bool fills(std::size_t place, const Row& row) const {
    return place != nowhere && (!row.from_table || claimed_.contains(place));
  }

  void use_event_columns(const Row& row) {
    if (row.site && fills(site_, row)) used_[site_] = true;
    if (row.device && fills(device_, row)) used_[device_] = true;
    if (row.event_ms && fills(event_time_, row)) used_[event_time_] = true;
  }

  bool is_too_wide(const Row& row) {
    if (row.fields.size() <= record_columns_max || !rules_.add_columns) return false;
    const auto is_new = [&](const Field& field) {
      return field.value.kind != Json::null && position(field.name) == nowhere;
    };
    const auto count = static_cast<std::size_t>(std::ranges::count_if(row.fields, is_new));
    if (count <= record_columns_max) return false;
    sheet_.crowded = fmt::format(
        "a record has {} new fields, and may add at most {} columns; add the columns that you need yourself", count,
        record_columns_max);
    return true;
  }

  // Records of a topic mostly have the same fields in the same order: the place of the last record's is tried first.
  void resolve(const Row& row) {
    if (guesses_.size() < row.fields.size()) guesses_.resize(row.fields.size(), {{}, nowhere});
    use_event_columns(row);
    const bool gets_columns = !is_too_wide(row);
    for (std::size_t i = 0; i < row.fields.size(); ++i) {
      const Field& field = row.fields[i];
      auto& [name, place] = guesses_[i];
      if (place == nowhere || name != field.name) {
        name = field.name;
        place = position(field.name);
        if (claimed_.contains(place) || (place != nowhere && table_[place].generated))
          place = nowhere;  // taken: the field becomes a misfit
      }
      places_.push_back(place);
      if (place != nowhere)
        used_[place] = true;
      else if (gets_columns && field.value.kind != Json::null)
        want(field);
    }
  }

  bool is_reserved(std::string_view name) const {
    return std::find(rules_.reserved.begin(), rules_.reserved.end(), name) != rules_.reserved.end();
  }

  void want(const Field& field) {
    const std::string name = folded(field.name, rules_.ignores_case);
    if (!rules_.add_columns || name.empty() || name.size() > rules_.name_bytes_max ||
        name.find('\0') != std::string::npos)
      return;
    if (positions_.contains(name) || is_reserved(name) ||
        std::find(special_.begin(), special_.end(), name) != special_.end())
      return;
    if (!wanted_.contains(name) && table_.size() + wanted_.size() >= rules_.columns_max) {
      sheet_.crowded =
          fmt::format("a sink adds no columns beyond {}; drop those that you do not need", rules_.columns_max);
      return;
    }
    ++wanted_.try_emplace(name, Seen{field.name}).first->second.counts[static_cast<std::size_t>(field.value.kind)];
  }

  Cell keep(std::string text) {
    const std::string& kept = sheet_.texts.emplace_back(std::move(text));
    return {kept.data(), kept.size()};
  }

  Cell time(std::size_t column, std::int64_t ms) {
    const Type type = table_[column].type;
    if (type == Type::int64 || type == Type::numeric || type == Type::float64 || type == Type::number)
      return keep(fmt::format("{}", ms));
    // Neighbouring records mostly share the second, and the calendar is slow.
    const std::int64_t rest = (ms % 1000 + 1000) % 1000;
    if (second_.empty() || ms - rest != second_ms_) {
      second_ms_ = ms - rest;
      second_ = write_time(second_ms_, true);
    }
    std::string text = second_;
    std::size_t at = text.size() - 1;
    for (std::int64_t digits = rest; digits > 0; digits /= 10) text[--at] = static_cast<char>('0' + digits % 10);
    if (type == Type::timestamp) text.pop_back();
    return keep(std::move(text));
  }

  bool has_nul(std::string_view text) const { return rules_.refuses_nul && text.find('\0') != std::string_view::npos; }

  Fits put_parts(std::size_t place, const Value& value, const Row& row, Cell* cells) {
    if (!parts_) parts_.emplace();
    const Fits fits = parts_->worst_fit(table_[place], value, row.from_table);
    const std::string_view text = table_[place].structured() ? value.raw : value.text;
    cells[slots_[place]] = fits == Fits::no ? Cell{} : Cell{text.empty() ? "" : text.data(), text.size(), value.kind};
    return fits;
  }

  // The session has the server's zone, so no time may leave its zone to the database.
  Value in_zone_of(const Column& column, const Value& value) {
    if (column.type != Type::timestamptz && column.type != Type::timestamp) return value;
    const auto time = column.type == Type::timestamptz ? with_utc(value) : in_local_time(value, rules_.local_time);
    return time ? Value{Json::string, keep(*time).text(), value.raw} : value;
  }

  Fits put(std::size_t place, const Value& given, const Row& row, Cell* cells) {
    const Column& column = table_[place];
    if (!column.parts.empty()) return put_parts(place, given, row, cells);
    const Value value = place == key_ ? given : in_zone_of(column, given);
    auto text = fit(column, value);
    const bool rounded = text && is_rounded(column, value);
    if (!text && row.from_table && rules_.special_values && is_special_value(column.type, value.text))
      text = value.text;
    cells[slots_[place]] = text ? Cell{text->empty() ? "" : text->data(), text->size(), value.kind} : Cell{};
    return !text ? Fits::no : rounded ? Fits::rounded : Fits::yes;
  }

  // A rounded key could be that of another row.
  bool put_key(std::string_view key, const Row& row, Cell* cells) {
    if (has_nul(key)) return false;
    if (!table_[key_].structured()) return put(key_, {Json::string, key, key}, row, cells) == Fits::yes;
    return put_parts(key_, {Json::nested, key, key}, row, cells) == Fits::yes;
  }

  // False if the field is a misfit. So is one that its column rounds, if the table can keep the original.
  bool put_field(std::size_t place, const Field& field, const Row& row, Cell* cells) {
    const bool null = field.value.kind == Json::null;
    if (place == nowhere) return null || (key_ != nowhere && field.name == rules_.key && field.value.text == row.key);
    // Two fields whose names differ in case only share a column; the second one is kept beside it.
    if ((rules_.ignores_case || aliased_.contains(place)) && cells[slots_[place]].data != nullptr) return null;
    if (null) cells[slots_[place]] = {};
    Fits fits = null ? Fits::yes : put(place, field.value, row, cells);
    if (fits == Fits::yes && rules_.keeps_kinds && hides_kind(table_[place], field.value)) fits = Fits::rounded;
    return fits == Fits::yes || (fits == Fits::rounded && misfits_ == nowhere);
  }

  bool put_text(std::size_t place, std::string_view text, const Row& row, Cell* cells) {
    const Column& column = table_[place];
    const std::string_view raw = column.type == Type::json ? keep(json::quoted(text)).text() : text;
    if (changes_name(column.type, text)) return false;
    return column.parts.empty() && put(place, {Json::string, text, raw}, row, cells) == Fits::yes;
  }

  // A time that the database rounded up would hide the next reading.
  bool put_event_time(const Row& row, std::int64_t ms, Cell* cells) {
    const Column& column = table_[event_time_];
    if (is_one_of(column.type, {Type::interval, Type::money, Type::other})) return false;  // fit() passes any text
    if (!is_one_of(column.type, {Type::timestamptz, Type::timestamp, Type::date}))
      return put_text(event_time_, time(event_time_, ms).text(), row, cells);
    if (column.scale.value_or(3) < 3) {
      const std::int64_t step = column.scale == 0 ? 1000 : column.scale == 1 ? 100 : 10;
      ms -= (ms % step + step) % step;
    }
    const bool is_written = at_ != nowhere && ms == row.at_ms && table_[at_].type == column.type;
    cells[slots_[event_time_]] = is_written ? cells[slots_[at_]] : time(event_time_, ms);
    return true;
  }

  // Returns a column whose type refuses its value, or adds that value to `misfits`. `places` are those of the fields.
  const Column* fill_event_columns(const Row& row, std::span<const std::size_t> places, Cell* cells,
                                   std::vector<Field>& misfits) {
    const auto is_free = [&](std::size_t place) { return fills(place, row) && std::ranges::count(places, place) == 0; };
    const Column* refusing = nullptr;
    const auto set_aside = [&](const Column& column, std::string_view text) {
      misfits.push_back({column.name, {Json::string, {}, keep(json::quoted(text)).text()}});
      if (!is_type_of_a_field(column.type)) refusing = &column;
    };
    for (const auto& [place, name] : {std::pair{site_, row.site}, std::pair{device_, row.device}})
      if (name && is_free(place) && !put_text(place, *name, row, cells)) set_aside(table_[place], *name);
    if (row.event_ms && is_free(event_time_) && !put_event_time(row, *row.event_ms, cells))
      set_aside(table_[event_time_], write_time(*row.event_ms, true));
    return refusing;
  }

  static Refused refused_by_type(std::size_t index, const Column& column) {
    const std::string name = folded(column.name, true);
    const char* const as_text = column.characters_max > 0 ? "longer" : "text";
    return {index,
            fmt::format("the column \"{}\" is {} and cannot hold the record's {}: make it {}, or rename it if it means "
                        "something else",
                        column.name, column.declared, name,
                        name == "event_time" ? "a timestamp, or a bigint for milliseconds" : as_text),
            true, true};
  }

  std::string misfit_reason(const Field& field) const {
    const std::size_t place = position(field.name);
    std::string reason = fmt::format("the field \"{}\" does not fit, and the table has no column \"{}\" to keep it in",
                                     field.name, rules_.misfits);
    if (place == nowhere && !sheet_.crowded.empty()) return fmt::format("{}; {}", reason, sheet_.crowded);
    if (place != nowhere && table_[place].type == Type::timestamp && !rules_.local_time)
      reason += "; for a time with a zone or in milliseconds, name the column's zone with time_zone";
    return reason;
  }

  std::optional<Refused> put_misfits(std::size_t index, const std::vector<Field>& misfits, Cell* cells) {
    if (misfits_ == nowhere)
      return misfits.empty() ? std::nullopt : std::optional(Refused{index, misfit_reason(misfits.front()), true});
    std::string object;
    for (const auto& [name, value] : misfits) {
      object += object.empty() ? '{' : ',';
      json::append_string(object, name);
      object += ':';
      object += value.raw;
    }
    sheet_.misfits += misfits.size();
    cells[slots_[misfits_]] = object.empty() ? Cell{} : keep(object + "}");
    return std::nullopt;
  }

  std::optional<Refused> fill_cells(std::size_t index, const std::size_t* places, Cell* cells) {
    const Row& row = rows_[index];
    if (key_ != nowhere && row.key && !put_key(*row.key, row, cells))
      return Refused{index, fmt::format("the key does not fit the column \"{}\"", rules_.key), true};
    if (at_ != nowhere) cells[slots_[at_]] = time(at_, row.at_ms);
    if (device_time_ != nowhere && row.device_ms) cells[slots_[device_time_]] = time(device_time_, *row.device_ms);
    if (device_clock_ != nowhere && !row.device_clock.empty())
      put(device_clock_, {Json::string, row.device_clock, row.device_clock}, row, cells);
    std::vector<Field> misfits;
    if (const Column* refusing = fill_event_columns(row, {places, row.fields.size()}, cells, misfits))
      return refused_by_type(index, *refusing);
    for (std::size_t i = 0; i < row.fields.size(); ++i) {
      const auto& [name, value] = row.fields[i];
      if (value.kind == Json::string && has_nul(value.text))
        return Refused{index, fmt::format("the field \"{}\" contains \\u0000, which the database cannot store", name)};
      if (!put_field(places[i], row.fields[i], row, cells)) misfits.push_back(row.fields[i]);
    }
    return put_misfits(index, misfits, cells);
  }

  void fill(std::size_t index, const std::size_t* places) {
    const std::size_t begin = sheet_.cells.size();
    sheet_.cells.insert(sheet_.cells.end(), blank_.begin(), blank_.end());
    if (auto refused = fill_cells(index, places, sheet_.cells.data() + begin)) {
      sheet_.cells.resize(begin);
      sheet_.refused.push_back(std::move(*refused));
      return;
    }
    sheet_.rows.push_back(index);
    sheet_.newer.push_back(rows_[index].newer);
    if (rows_[index].newer > 0) sheet_.uneven = true;
  }

  std::span<const Row> rows_;
  const std::vector<Column>& table_;
  const TableRules& rules_;
  std::map<std::string, std::size_t, std::less<>> positions_;
  std::size_t key_ = nowhere, at_ = nowhere, misfits_ = nowhere, device_time_ = nowhere, device_clock_ = nowhere;
  std::size_t site_ = nowhere, device_ = nowhere, event_time_ = nowhere;
  std::vector<std::string> special_;  // names of the columns that hold no field
  std::set<std::size_t> claimed_;     // their positions
  std::set<std::size_t> aliased_;     // columns that two spellings name, although the database tells them apart
  std::vector<Cell> blank_;           // a row without fields
  std::vector<std::pair<std::string_view, std::size_t>> guesses_;
  std::vector<std::size_t> places_;  // of every field of every row, one after another
  std::map<std::string, Seen, std::less<>> wanted_;
  std::vector<bool> used_;
  std::vector<std::size_t> slots_;
  std::int64_t second_ms_ = 0;  // the last whole second that time() has written, and
  std::string second_;          // its text, which ends in ".000Z"
  std::optional<PartFitter> parts_;
  Sheet sheet_;
};

}  // namespace

std::string folded(std::string_view name, bool ignores_case) {
  return ignores_case ? text::lower_case(name) : std::string(name);
}

std::vector<Sheet> split(const Sheet& sheet) {
  std::map<std::pair<std::uint32_t, std::vector<std::size_t>>, Sheet, std::greater<>> parts;
  for (std::size_t row = 0; row < sheet.rows.size(); ++row) {
    std::vector<std::size_t> columns;
    const std::span cells(sheet.row(row), sheet.columns.size());
    for (std::size_t i = 0; i < cells.size(); ++i)
      if (!cells[i].omitted()) columns.push_back(sheet.columns[i]);
    Sheet& part = parts[{sheet.newer[row], columns}];
    part.columns = std::move(columns);
    part.rows.push_back(sheet.rows[row]);
    for (const Cell& cell : cells)
      if (!cell.omitted()) part.cells.push_back(cell);
  }
  std::vector<Sheet> sheets;
  for (auto& entry : parts) sheets.push_back(std::move(entry.second));
  return sheets;
}

Sheet lay_out(std::span<const Row> rows, const std::vector<Column>& table, const TableRules& rules, bool whole) {
  return Layout(rows, table, rules, whole).run();
}

std::optional<std::int64_t> time_in(std::string_view text) {
  const auto ms = text::to_number<std::int64_t>(text);
  return ms && *ms >= time_ms_min && *ms <= time_ms_max ? ms : std::nullopt;
}

std::string write_time(std::int64_t milliseconds, bool zone) {
  std::string written = text::format_iso8601(WallMillis{milliseconds});
  if (!zone) written.pop_back();
  return written;
}

}  // namespace edgelog::connect
