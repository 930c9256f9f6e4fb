#include "firmware-sim/adapters/recording.h"

#include <fmt/format.h>
#include <utf8proc.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "common/base/assert.h"
#include "common/base/log.h"
#include "firmware-sim/core/text.h"

namespace edgelog::firmware {
namespace {

constexpr std::size_t device_bytes_max = 1'000;  // it becomes a part of an MQTT topic
constexpr std::string_view or_skip = "; bad_rows = \"skip\" leaves such rows out";

std::size_t place_of(const std::vector<std::string>& columns, const std::string& name) {
  const auto at = find_column(columns, name);
  ASSERT(at);  // the layout has every column that is wanted
  return *at;
}

// Unicode NFC. macOS writes an accent as a character of its own, which would make a second device that looks the same.
std::string composed(std::string_view name) {
  if (std::none_of(name.begin(), name.end(), [](char c) { return (c & '\x80') != 0; })) return std::string(name);
  utf8proc_uint8_t* normal = nullptr;
  const auto size =
      utf8proc_map(reinterpret_cast<const utf8proc_uint8_t*>(name.data()), std::ssize(name), &normal, UTF8PROC_COMPOSE);
  std::string result(
      size < 0 ? name : std::string_view(reinterpret_cast<const char*>(normal), static_cast<std::size_t>(size)));
  std::free(normal);
  return result;
}

}  // namespace

Recording::Recording(TableFile file, const RecordingConfig& config, const Form& form, text::Encoding* encoding,
                     std::string device)
    : file_(std::move(file)), config_(&config), form_(&form), encoding_(encoding), device_(std::move(device)) {}

Result<Recording> Recording::open(Source source, const RecordingConfig& config, const Form& form,
                                  text::Encoding* encoding, std::string device) {
  auto file = TAKE(TableFile::open(std::move(source), form, encoding));
  Recording recording(std::move(file), config, form, encoding, std::move(device));
  recording.use_columns();
  return recording;
}

void Recording::use_columns() {
  const auto& names = file_.columns();
  columns_.assign(
      names.size(),
      {false, false, false, NumberColumn(config_->decimal), TimeColumn(config_->time_format, config_->day_order), {}});
  if (!config_->device_column.empty()) device_at_ = place_of(names, config_->device_column);
  if (config_->fields.empty())
    for (const auto& name : names) all_.push_back({name, name, false});
  const auto& fields = config_->fields.empty() ? all_ : config_->fields;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    const std::size_t at = config_->fields.empty() ? i : place_of(names, fields[i].column);
    const bool notice = std::count(config_->notice.begin(), config_->notice.end(), fields[i].name) > 0;
    fields_.push_back({&fields[i], at, notice});
    columns_[at].is_number = columns_[at].is_number || fields[i].number;
  }
  if (config_->time_format == TimeFormat::none) return;
  for (const auto& name : config_->time) {
    time_at_.push_back(place_of(names, name));
    columns_[time_at_.back()].is_time = true;
  }
}

Error Recording::refuse(std::size_t column, std::string_view why) const {
  return {Code::invalid, fmt::format("{}: column \"{}\": {}", file_.place(), file_.columns()[column], why)};
}

Result<bool> Recording::next() {
  const auto got = file_.next();
  if (!got || !*got) return got;
  if (!config_->device_column.empty()) device_ = composed(file_.cells()[device_at_]);
  if (device().empty()) return refuse(device_at_, fmt::format("no device is named{}", or_skip));
  if (device().size() > device_bytes_max)
    return refuse(device_at_, fmt::format("the device's name has more than {} bytes", device_bytes_max));
  TRY(read_time());
  return true;
}

Status Recording::read_time() {
  Moment whole;
  for (const std::size_t column : time_at_) {
    const std::string_view cell = file_.cells()[column];
    switch (read_moment(column)) {
      case Reading::good: break;
      case Reading::blank: return refuse(column, fmt::format("no time is given{}", or_skip));
      case Reading::other: return refuse(column, fmt::format("\"{}\" is no time{}", cell, or_skip));
      case Reading::undecided:
        return refuse(column, fmt::format("\"{}\" has two readings; set `day_first` to true or false", cell));
      case Reading::opposed:
        return refuse(column, fmt::format("\"{}\" has day and month in another order than the cells before it", cell));
    }
    whole.join(columns_[column].moment);
  }
  at_ = whole.wall();
  return Ok{};
}

Reading Recording::read_moment(std::size_t column) {
  Column& c = columns_[column];
  const std::string_view cell = file_.cells()[column];
  const Reading reading = c.time.read(cell, c.moment);
  if (reading != Reading::undecided || c.surveyed) return reading;
  c.surveyed = true;
  c.time.decide(survey_dates(column));
  return c.time.read(cell, c.moment);
}

Reading Recording::read_number(std::size_t column) {
  Column& c = columns_[column];
  const std::string_view cell = file_.cells()[column];
  const Reading reading = c.number.read(cell, json_);
  if (reading != Reading::undecided || c.surveyed) return reading;
  c.surveyed = true;
  Decimal decimal = survey_numbers(column);
  // Three digits behind a point are usual; three behind a comma may as well be thousands.
  if (decimal == Decimal::unknown && cell.find('.') != std::string_view::npos) {
    decimal = Decimal::point;
    if (form_->delimiter == ';')
      LOG(warning, "{}: column \"{}\": {} is read with a decimal point; set `decimal` if it means thousands",
          file_.place(), file_.columns()[column], cell);
  }
  c.number.decide(decimal);
  return c.number.read(cell, json_);
}

void Recording::survey(const std::function<bool(const std::vector<std::string_view>&)>& decided) const {
  std::error_code error;
  // What comes through a pipe cannot be read twice.
  if (!file_.source().data && !std::filesystem::is_regular_file(file_.source().name, error)) return;
  auto file = TableFile::open(file_.source(), *form_, encoding_);
  while (file) {
    const auto got = file->next();
    if (!got && got.error().code == Code::invalid) continue;
    if (!got || !*got || decided(file->cells())) return;
  }
}

// The column's own cells decide; else the file's other numbers, since one program wrote them all.
Decimal Recording::survey_numbers(std::size_t column) const {
  Decimal own = Decimal::unknown, others = Decimal::unknown;
  bool agree = true;
  survey([&](const auto& cells) {
    own = decimal_sign(cells[column]);
    for (std::size_t i = 0; i < cells.size() && agree; ++i) {
      const Decimal sign = columns_[i].is_number && i != column ? decimal_sign(cells[i]) : Decimal::unknown;
      if (sign == Decimal::unknown) continue;
      agree = others == Decimal::unknown || others == sign;
      others = sign;
    }
    return own != Decimal::unknown;
  });
  return own != Decimal::unknown ? own : agree ? others : Decimal::unknown;
}

DayOrder Recording::survey_dates(std::size_t column) const {
  DayOrder order = DayOrder::unknown;
  survey([&](const auto& cells) {
    order = day_order(cells[column]);
    return order != DayOrder::unknown;
  });
  return order;
}

Result<Made> Recording::make() {
  Made made;
  made.device = device();
  for (const Field& field : fields_) TRY(append(field, made));
  return made;
}

Status Recording::append(const Field& field, Made& made) {
  const bool names_device = !config_->device_column.empty() && field.column == device_at_;
  const std::string_view cell = names_device ? device() : file_.cells()[field.column], name = field.field->name;
  const Column& column = columns_[field.column];
  if (cell.empty() && name.empty()) return Ok{};  // behind a separator at the end of each row
  if (field.in_notice) append_field(made.notice, name, cell);
  if (field.field->number) return append_number(field, made);
  const bool as_it_stands = !column.is_time || config_->time_format == TimeFormat::unix_seconds ||
                            (cell.size() == 20 && cell[10] == 'T' && cell[19] == 'Z');
  append_field(made.fields, name, as_it_stands ? cell : write_moment(column.moment, config_->time_format));
  return Ok{};
}

Status Recording::append_number(const Field& field, Made& made) {
  const std::string_view cell = file_.cells()[field.column], name = field.field->name;
  switch (read_number(field.column)) {
    case Reading::good: append_literal(made.fields, name, json_); return Ok{};
    case Reading::blank: append_literal(made.fields, name, "null"); return Ok{};
    case Reading::undecided:
      return refuse(field.column, fmt::format("\"{}\" has two readings; set `decimal` to \".\" or \",\"", cell));
    case Reading::opposed:
      return refuse(field.column, fmt::format("\"{}\" has another decimal sign than the cells before it", cell));
    case Reading::other: break;
  }
  return refuse(field.column, fmt::format("\"{}\" is not a number{}", cell, or_skip));
}

}  // namespace edgelog::firmware
