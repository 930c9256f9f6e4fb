#include "firmware-sim/adapters/replay.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/log.h"
#include "firmware-sim/core/text.h"

namespace edgelog::firmware {
namespace {

constexpr std::uint64_t shown_max = 5;  // bad rows that are logged one by one

// The columns that every file must have.
std::vector<std::string> wanted(const ReplayConfig& config) {
  std::vector<std::string> names = config.time;
  if (!config.device_column.empty()) names.push_back(config.device_column);
  for (const auto& field : config.fields) names.push_back(field.column);
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

}  // namespace

Result<std::unique_ptr<Replay>> Replay::open(ReplayConfig config) {
  std::unique_ptr<Replay> replay(new Replay(std::move(config)));
  TRY(replay->start());
  TRY(replay->advance());
  return replay;
}

Status Replay::start() {
  form_ = {config_.delimiter, config_.header, config_.columns, wanted(config_)};
  if (!config_.encoding.empty()) {
    auto encoding = text::Encoding::named(config_.encoding);
    if (!encoding) return std::move(encoding).error();
    encoding_.emplace(std::move(*encoding));
  }
  if (!config_.header)
    for (const auto& name : form_.wanted)
      if (!find_column(config_.columns, name))
        return Error{Code::invalid, fmt::format("replay.columns: expected a column \"{}\" too", name)};
  if (!config_.series) return Ok{};
  for (const auto& input : config_.inputs) TRY(open_series(input));
  for (std::size_t i = 0; i < series_.size(); ++i) TRY(push_head(i));
  return Ok{};
}

bool Replay::is_ours(std::string_view device) const { return name_part(device, config_.parts) == config_.part; }

Status Replay::open_series(const std::string& input) {
  auto members = read_members(input);
  if (!members) return std::move(members).error();
  for (auto& member : *members) {
    std::string device = member.name.substr(0, member.name.rfind('.'));
    if (!is_ours(device) && config_.rows_max == 0) continue;  // the limit counts the rows of other parts too
    Source source{input + "/" + member.name, std::make_shared<const std::string>(std::move(member.data))};
    auto series = Recording::open(std::move(source), config_, form_, encoding_ ? &*encoding_ : nullptr, device);
    if (!series) return std::move(series).error();
    series_.push_back(std::make_unique<Recording>(std::move(*series)));
  }
  return Ok{};
}

Status Replay::skip(const Error& error) {
  if (!config_.skip_bad_rows || error.code != Code::invalid) return error;
  if (++skipped_ <= shown_max) LOG(warning, "{}; the row is skipped", error.what);
  return Ok{};
}

Result<bool> Replay::next_row(Recording& recording) {
  while (true) {
    auto got = recording.next();
    if (got) return got;
    TRY(skip(got.error()));
  }
}

Result<Recording*> Replay::next_table_row() {
  while (config_.rows_max == 0 || rows_ < config_.rows_max) {
    if (!table_) {
      if (next_input_ == config_.inputs.size()) break;
      auto table = Recording::open({config_.inputs[next_input_++], nullptr}, config_, form_,
                                   encoding_ ? &*encoding_ : nullptr, config_.device);
      if (!table) return std::move(table).error();
      table_.emplace(std::move(*table));
      if (table_->file().first_line() > 2)
        LOG(info, "{}: the table begins in line {}", table_->file().source().name, table_->file().first_line());
    }
    const auto got = next_row(*table_);
    if (!got) return got.error();
    if (!*got) {
      table_.reset();
      continue;
    }
    ++rows_;
    if (is_ours(table_->device())) return &*table_;
  }
  return nullptr;
}

// The time of a series' next row decides when it is its turn; within a series the order is the file's.
Status Replay::push_head(std::size_t index) {
  const auto got = next_row(*series_[index]);
  if (!got) return got.error();
  if (*got) heads_.emplace(series_[index]->at().value_or(WallMillis{0}).value(), index);
  return Ok{};
}

Result<Recording*> Replay::next_series_row() {
  while (config_.rows_max == 0 || rows_ < config_.rows_max) {
    if (taken_) TRY(push_head(*std::exchange(taken_, std::nullopt)));
    if (heads_.empty()) break;
    taken_ = heads_.top().second;
    heads_.pop();
    ++rows_;
    if (is_ours(series_[*taken_]->device())) return series_[*taken_].get();
  }
  return nullptr;
}

Status Replay::advance() {
  front_.reset();
  while (!front_) {
    const auto row = config_.series ? next_series_row() : next_table_row();
    if (!row) return row.error();
    if (*row == nullptr) break;
    auto made = (*row)->make();
    if (!made) {
      TRY(skip(made.error()));
      --rows_;
      continue;
    }
    front_ = std::move(*made);
    set_due(**row);
  }
  if (front_) return Ok{};
  if (skipped_ > 0) LOG(warning, "{} rows could not be read and are skipped", skipped_);
  if (rows_ == 0 && !config_.inputs.empty() && (!config_.series || config_.parts == 1))
    return Error{Code::invalid, fmt::format("{}: no rows to replay", config_.inputs.front())};
  return Ok{};
}

void Replay::set_due(const Recording& row) {
  if (config_.rate > 0) due_ = std::max(due_, Instant{made_++ * 1'000'000'000 / config_.rate});
  const auto at = row.at();
  if (config_.speed <= 0 || !at) return;
  if (!begin_) begin_ = at;
  // Recordings overlap and go back: what was recorded earlier than its predecessor comes at once.
  const double ahead = static_cast<double>((*at - *begin_).value()) / config_.speed;
  due_ = std::max(due_, Instant{static_cast<std::int64_t>(ahead)});
}

void Replay::pop() {
  auto status = advance();
  if (!status) failure_ = std::move(status).error();
}

}  // namespace edgelog::firmware
