#include "connect/worker/lake_records.h"

#include <algorithm>
#include <ranges>

#include "common/rdkafka/made_record.h"
#include "connect/sink/record_time.h"
#include "lake/reader/history.h"
#include "lake/scan/record_maker.h"
#include "ops/adapters/worker_login.h"

namespace edgelog::connect {
namespace {

bool is_imported_row(const lake::Event& event) {
  return std::ranges::any_of(event.headers, [](const lake::EventHeader& header) {
    return header.name == text::import_header && !text::is_replay_import(header.value.value_or(""));
  });
}

Record record_of_row(const lake::Event& event) {
  rdkafka::MadeRecord made{std::optional<std::string>(event.key), std::optional<std::string>(event.value)};
  for (const lake::EventHeader& header : event.headers)
    made.headers.emplace_back(header.name, header.value.value_or(""));
  Record record = rdkafka::record_of(std::move(made));
  record.offset = event.offset;
  record.at_ms = event.at_ms;
  return record;
}

class NewestRows {
 public:
  NewestRows(const ops::Archive& archive, const LakeSearch& search)
      : archive_(archive), search_(search), maker_(archive.columns()) {
    std::ranges::copy_if(maker_.needed(), std::back_inserter(columns_),
                         [&](std::size_t column) { return column < archive.columns().size(); });
  }

  Status read(const lake::DataFile& file) {
    const auto is_newer = [&](const auto& each) { return each.second.rbegin()->first.first > file.times.second; };
    if (file.month && by_key_.size() == search_.keys.size() && std::ranges::all_of(by_key_, is_newer)) return Ok{};
    const auto pieces = TAKE(archive_.pieces(file));
    for (const lake::Piece& piece : pieces) {
      if (!search_.going_on()) return Error{Code::closed, "stopped"};
      const auto rows = TAKE(archive_.read(piece, columns_));
      for (std::size_t row = 0; row < rows.count; ++row) add(rows, row);
    }
    return Ok{};
  }

  std::vector<Record> take() {
    std::vector<Record> all;
    for (auto& [key, newest] : by_key_) std::ranges::move(std::views::values(newest), std::back_inserter(all));
    std::ranges::sort(all, {}, &Record::offset);
    return all;
  }

 private:
  void add(const lake::Rows& rows, std::size_t row) {
    constexpr std::size_t rows_per_key = 10;  // The table may have rejected the newest ones.
    const lake::Event event = maker_.make(rows, row);
    if (!event.key || event.partition != search_.place.partition || is_imported_row(event)) return;
    auto& newest = by_key_[std::string(*event.key)];
    const std::int64_t time = rows.cell(lake::Selection().time_column(), row).value_or(INT64_MIN);
    newest.emplace(std::pair(time, event.offset), record_of_row(event));
    if (newest.size() > rows_per_key) newest.erase(newest.begin());
  }

  const ops::Archive& archive_;
  const LakeSearch& search_;
  lake::RecordMaker maker_;
  std::vector<std::size_t> columns_;
  std::map<std::string, std::map<std::pair<std::int64_t, std::int64_t>, Record>> by_key_;  // by event time and offset
};

Result<std::vector<Record>> find_newest_rows(const ops::ClusterOptions& login, const LakeSearch& search) {
  ops::Cluster cluster(login);
  TRY(cluster.refresh());
  const lake::Selection selection{.keys = {search.keys.begin(), search.keys.end()}};
  const auto history = TAKE(ops::History::open(cluster, search.place.topic, selection, ops::Prefer::log));
  for (const ops::MissingPeriod& period : history.missing())
    if (period.is_temporary()) return Error{Code::io, "waiting for the lake: " + period.error().what};
  if (!history.archive().has_table()) return std::vector<Record>();
  NewestRows newest(history.archive(), search);
  for (const lake::DataFile& file : std::views::reverse(history.archive().files())) TRY(newest.read(file));
  return newest.take();
}

}  // namespace

FindInLake lake_finder(const rdkafka::KafkaSettings& kafka) {
  const auto login = ops::worker_login(kafka.brokers, kafka.properties);
  if (!login) return {};
  return [options = *login](const LakeSearch& search) { return find_newest_rows(options, search); };
}

}  // namespace edgelog::connect
