#include "cli/backup/saved_topic.h"

#include <fmt/format.h>

#include "cli/backup/room.h"
#include "cloud-broker/restore/drivers/histories.h"
#include "cloud-broker/restore/drivers/survey.h"
#include "common/io/process.h"
#include "common/record/check.h"
#include "ops/model/format.h"

namespace edgelog::backup {

Status SavedTopic::open(const std::string& name) {
  const auto bytes = check_archive_file(options_, files_, outline_, progress_);
  if (!bytes) return bytes.error();
  file_bytes_ = size_of(options_.file);
  TRY(find_topic(name));
  const auto needs_bucket = [](const auto& part) { return part.second.start < part.second.in_file; };
  if (std::ranges::any_of(parts_, needs_bucket) && !options_.without_history)
    if (const Status found = find_history(); !found)
      return Error{found.error().code,
                   fmt::format("the older events of {} are in a bucket: {}. Name it with --url and its flags, or do "
                               "without them with --without-history",
                               name, found.error().what)};
  for (auto& [index, part] : parts_) {
    if (!part.history) part.start = part.in_file;
    summary_.missing += part.start - outline_.held.at({topic_.id, index}).start;
  }
  return count();
}

Status SavedTopic::find_topic(const std::string& name) {
  const broker::Topic* const found = outline_.metadata.controller.find(name);
  if (found == nullptr)
    return Error{
        Code::not_found,
        fmt::format("{0} has no topic \"{1}\"; `edgelog restore {0} --dry-run` lists its topics", options_.file, name)};
  topic_ = *found;
  summary_ = {.at = outline_.heading.at, .retention_ms = broker::config_number(topic_.config, "retention.ms")};
  for (std::int32_t index = 0; index < topic_.partitions; ++index) {
    const auto held = outline_.held.find({topic_.id, PartitionIndex{index}});
    if (held == outline_.held.end())
      return Error{Code::io, fmt::format("{} lacks partition {} of {}, which was offline or new; use another backup",
                                         options_.file, index, name)};
    parts_[PartitionIndex{index}] = {held->second.start, held->second.first()};
  }
  return Ok{};
}

Status SavedTopic::find_history() {
  auto remote = TAKE(remote_settings(options_.remote, options_.root, files_));
  remote_ = std::move(remote);
  auto opened = TAKE(bucket::open(remote_.settings));
  bucket_ = std::move(opened);
  const auto findings = TAKE(restore::survey({*bucket_, Prng(0)}, &outline_, options_.generation));
  const restore::Plan plan =
      restore::make_plan({&outline_, &findings}, {.as_of_file = true, .keep = restore::Keep::file},
                         restore::tier::generation_name(io::wall_now(), 0));
  for (auto& [index, part] : parts_) {
    const restore::PartitionPlan& planned = plan.partitions.at({topic_.id, index});
    if (!planned.history || planned.start >= part.in_file) continue;
    part.start = planned.start;
    TRY(restore::shorten(*bucket_, part.history.emplace(*planned.history), planned.history_end));
  }
  return Ok{};
}

Status SavedTopic::count() {
  const Status counted =
      read_batches("Counting", [this](PartitionIndex index, Bytes batch, const record::BatchHeader& header) -> Status {
        std::int64_t events = 0;
        TRY(read_events(index, batch, header, [&](const ops::EventView& event) -> Status {
          const std::int64_t bytes =
              std::ssize(event.key()) + std::ssize(event.value()) + std::ssize(event.record.headers);
          ++events;
          summary_.bytes += bytes;
          // Writer estimates each header at its largest.
          largest_bytes_ = std::max(largest_bytes_, bytes + std::int64_t{16} * event.record.header_count);
          newest_ms_ = std::max(newest_ms_, event.time_ms);
          return Ok{};
        }));
        parts_.at(index).committed.add(batch, header, events);
        return Ok{};
      });
  TRY(counted);
  summary_.missing += lost_in_bucket_;
  const auto committing = TAKE(restore::committing_producers(outline_));
  for (auto& [index, part] : parts_) {
    part.committed.finish(committing);
    summary_.events += part.committed.events();
    summary_.aborted += part.committed.aborted_events();
  }
  return Ok{};
}

Status SavedTopic::read_batches(std::string_view doing, const VisitBatch& visit) {
  const auto take = [&](const restore::Batches& frame, bool of_file) -> Status {
    const auto part = parts_.find(frame.partition.index);
    if (frame.partition.topic != topic_.id || part == parts_.end()) return Ok{};
    for (Bytes rest = frame.batches; const auto batch = record::next_batch(rest);) {
      const auto header = record::parse_header(*batch);
      if (!header) return Error{Code::corrupt, "the backup has a malformed batch"};
      if ((header->next_offset() > part->second.in_file) == of_file) TRY(visit(part->first, *batch, *header));
    }
    return Ok{};
  };
  std::int64_t downloaded = 0;
  lost_in_bucket_ = 0;
  for (const auto& entry : parts_) {
    const Part& part = entry.second;
    if (!part.history) continue;
    const auto losses = restore::read_history(*bucket_, {topic_.id, entry.first}, *part.history, part.start,
                                              [&](const restore::Batches& frame) {
                                                downloaded += std::ssize(frame.batches);
                                                progress_(doing, downloaded, downloaded + file_bytes_);
                                                return take(frame, false);
                                              });
    if (!losses) return losses.error();
    for (const restore::Loss& loss : *losses)
      lost_in_bucket_ += std::max<std::int64_t>(0, std::min(loss.end, part.in_file) - std::max(loss.base, part.start));
  }
  return read_archive_file(options_.file, options_.identity, [&](const Frame& frame, std::int64_t position) -> Status {
    progress_(doing, downloaded + position, downloaded + file_bytes_);
    if (const auto* const heading = std::get_if<Heading>(&frame); heading && heading->at != summary_.at)
      return Error{Code::corrupt, "the file was replaced after it was checked"};
    const auto* const batches = std::get_if<restore::Batches>(&frame);
    return batches != nullptr ? take(*batches, true) : Ok{};
  });
}

Status SavedTopic::read_events(PartitionIndex index, Bytes batch, const record::BatchHeader& header,
                               const std::function<Status(const ops::EventView&)>& visit) {
  if (header.control() || header.count == 0) return Ok{};
  auto records = TAKE(record::open_records(batch, header, scratch_, record::Limits{}.plain_bytes_max));
  const bool append_time = header.has(record::attribute::log_append_time);
  const Offset start = parts_.at(index).start;
  for (ops::EventView event{index}; records.next(event.record);) {
    event.time_ms = append_time ? header.max_timestamp : header.base_timestamp + event.record.timestamp_delta;
    if (header.base_offset + event.record.offset_delta >= start && !event.is_fence()) TRY(visit(event));
  }
  if (records.ok()) return Ok{};
  return Error{Code::corrupt, fmt::format("{}-{} has a malformed record at offset {}", topic_.name, index.value(),
                                          header.base_offset.value())};
}

// The copy is not compressed, so a limit on its bytes would delete events. It uploads nothing unless it is told to.
ops::NewTopic SavedTopic::new_topic(const std::string& name) const {
  constexpr std::int64_t framing_bytes = 1024;
  const std::int64_t batch_bytes_max =
      std::max(broker::config_number(topic_.config, "max.message.bytes"), largest_bytes_ + framing_bytes);
  ops::NewTopic made{name,
                     topic_.partitions,
                     -1,
                     {{"cleanup.policy", std::string(broker::config_text(topic_.config, "cleanup.policy"))},
                      {"retention.ms", std::to_string(summary_.retention_ms)},
                      {"max.message.bytes", std::to_string(batch_bytes_max)},
                      {"message.timestamp.type", "CreateTime"},
                      {"remote.storage.enable", "false"}}};
  if (newest_ms_ > io::wall_now().value()) made.settings["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);
  return made;
}

Status SavedTopic::copy_to(ops::Writer& writer) {
  std::vector<record::HeaderView> headers;
  TRY(read_batches("Copying", [&](PartitionIndex index, Bytes batch, const record::BatchHeader& header) -> Status {
    if (!parts_.at(index).committed.shows(header)) return Ok{};
    return read_events(index, batch, header, [&](const ops::EventView& event) {
      headers.clear();
      record::HeaderReader reader(event.record);
      for (record::HeaderView each; reader.next(each);) headers.push_back(each);
      return writer.add_at(event.time_ms, index, event.record.key, event.record.value, headers);
    });
  }));
  return writer.flush();
}

}  // namespace edgelog::backup
