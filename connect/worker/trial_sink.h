#pragma once
// The parts of a sink that change something, replaced by ones that say what would change.
#include <fmt/ranges.h>

#include <cstdio>
#include <set>
#include <string>
#include <vector>

#include "common/rdkafka/reader.h"
#include "connect/port/log.h"
#include "connect/port/table_store.h"

namespace edgelog::connect {

// All partitions of the topics, from shortly before their end, whatever offsets are asked for.
class TrialReader : public LogReader {
 public:
  TrialReader(rdkafka::KafkaReader& log, std::vector<Place> places) : log_(log), places_(std::move(places)) {}

  void poll(std::size_t records_max, std::size_t bytes_max, Duration wait, std::vector<Record>& to) override {
    log_.poll(records_max, bytes_max, wait, to);
  }
  std::uint64_t generation() const override { return 1; }
  const std::vector<Place>& assigned() const override { return places_; }
  Status read_from(const std::vector<std::pair<Place, std::int64_t>>&) override {
    std::vector<std::pair<Place, std::int64_t>> last;
    for (const Place& place : places_) {
      const auto ends = TAKE(log_.ends(place));
      last.emplace_back(place, std::max(ends.first, ends.end - records));
    }
    return log_.read_from(last);
  }
  Result<Ends> ends(const Place& place) override { return log_.ends(place); }
  Result<std::vector<Place>> partitions(const std::string& topic) override { return log_.partitions(topic); }
  const Positions& positions() const override { return log_.positions(); }
  Result<Positions> high_watermarks() override { return log_.high_watermarks(); }
  Result<bool> at_end() override { return log_.at_end(); }
  Result<std::map<Place, std::int64_t>> committed() override { return log_.committed(); }
  void commit(const std::vector<std::pair<Place, std::int64_t>>&) override {}
  const Place& place(std::uint32_t index) const override { return log_.place(index); }
  std::string header(const Record& record, const std::string& name) const override { return log_.header(record, name); }
  std::int64_t lag() const override { return 0; }
  std::string problem() const override { return log_.problem(); }

  static constexpr std::int64_t records = 100;  // of each partition

 private:
  rdkafka::KafkaReader& log_;
  std::vector<Place> places_;
};

class TrialWriter : public LogWriter {
 public:
  Status send(const std::string&, std::optional<std::string_view>, std::optional<std::string_view>,
              const std::vector<Header>& headers, const Record*) override {
    const auto value = [&](const char* name) {
      for (const auto& [key, text] : headers)
        if (key == name) return text;
      return std::string();
    };
    std::printf("  would go to the dead letters: %s-%s offset %s: %s\n", value("__connect.errors.topic").c_str(),
                value("__connect.errors.partition").c_str(), value("__connect.errors.offset").c_str(),
                value("__connect.errors.exception.message").c_str());
    return Ok{};
  }
  Status flush() override { return Ok{}; }
  Status ensure_topic(const std::string&, bool) override { return Ok{}; }
};

class TrialStore : public TableStore {
 public:
  explicit TrialStore(TableStore& store) : store_(store) { store_.rehearse(); }

  const TableRules& rules() const override { return store_.rules(); }
  Status connect() override { return store_.connect(); }
  void disconnect() override { store_.disconnect(); }
  Result<std::map<Place, Stored>> offsets() override {
    auto all = store_.offsets();
    // Without it, records that are stored already are tried too.
    if (all)
      for (auto& entry : *all) entry.second.last_record.clear();
    return all;
  }
  Status begin_at(const Place& place, std::int64_t offset) override { return store_.begin_at(place, offset); }
  Result<Description> describe(const std::string& table, NewTable shape) override {
    auto description = store_.describe(table, shape);
    if (description && described_.insert(table).second)
      std::printf("  table %s: %zu columns\n", table.c_str(), description->columns.size());
    return description;
  }
  Status add_columns(const std::string& table, const std::vector<Column>& columns) override {
    std::vector<std::string> names;
    for (const Column& column : columns) names.push_back(column.name);
    std::printf("  would add to table %s: %s\n", table.c_str(), fmt::format("{}", fmt::join(names, ", ")).c_str());
    return store_.add_columns(table, columns);
  }
  Result<bool> is_empty(const std::string& table) override { return store_.is_empty(table); }
  Status add_window_index(const std::string& table) override { return store_.add_window_index(table); }
  Outcome write(const Write& write) override {
    auto outcome = store_.write(write);
    if (outcome.write_status == WriteStatus::written) show_misfits(write);
    return outcome;
  }
  Outcome read_times(const TimesQuestion& question, StoredTimes& times) override {
    return store_.read_times(question, times);
  }
  StoredRows* stored_rows() override { return nullptr; }
  void rehearse() override {}

 private:
  void show_misfits(const Write& write) {
    const auto& columns = write.sheet.columns;
    for (std::size_t i = 0; i < columns.size(); ++i) {
      if (write.columns[columns[i]].name != rules().misfits) continue;
      for (std::size_t row = 0; row < write.sheet.rows.size() && shown_ < 10; ++row) {
        const Cell& cell = write.sheet.row(row)[i];
        if (cell.data == nullptr) continue;
        ++shown_;
        std::printf("  does not fit, and would go to %s: %.*s\n", rules().misfits.c_str(), static_cast<int>(cell.size),
                    cell.data);
      }
    }
  }

  TableStore& store_;
  std::set<std::string> described_;
  int shown_ = 0;
};

}  // namespace edgelog::connect
