#include "cloud-broker/partition/compaction_pass.h"

#include <algorithm>

#include "cloud-broker/partition/segment_limits.h"
#include "common/base/log.h"

namespace edgelog::broker {

namespace {
constexpr std::size_t key_entry_bytes = 96;     // a node of the map, besides its key
constexpr std::uint64_t key_release_cost = 16;  // of a step's budget
constexpr std::uint64_t compaction_load_bytes = 2U << 20;
}  // namespace

CompactionPass::CompactionPass(StoreContext& context, PartitionLog& log, Offset end)
    : context_(context),
      log_(log),
      removed_(log.removal()),
      truncations_(log.truncations()),
      end_(end),
      through_(log.compacted_through()) {
  if (const auto aborted = log.aborted(Offset{0}, end))
    transactions_ = CompactedTransactions(*aborted);
  else
    phase_ = Phase::releasing;
}

CompactionPass::CompactionPass(StoreContext& context, PartitionLog& log, disklog::SegmentIndex::Place from)
    : CompactionPass(context, log, log.segments().front().info.end) {
  if (phase_ == Phase::releasing) return;
  if (from.position == 0) {
    shed_below_ = log.shed_through_ = log.log_start();
  } else {
    shed_below_ = Offset{0};  // every batch of the piece is kept
    split_at_ = from.offset;
    cursor_ = {log.segments().front().key, from.position, from.offset};
  }
  groups_.push_back({log.segments().front().info});
  log.pass_ = {log.compacted_through(), Offset{0}};
  phase_ = Phase::rewriting;
}

bool CompactionPass::step(std::uint64_t& budget, WallMillis wall) {
  if (phase_ != Phase::releasing && !applies()) abandon();
  while (budget > 0 && phase_ != Phase::releasing) {
    const Status done = phase_ == Phase::collecting ? collect(budget) : rewrite(budget, wall);
    if (!done) failed(done.error());
  }
  // Freeing a million keys at once would hold up the loop too.
  for (; budget > 0 && !latest_.empty(); budget -= std::min(budget, key_release_cost)) latest_.erase(latest_.begin());
  return phase_ != Phase::releasing || !latest_.empty();
}

bool CompactionPass::applies() const {
  if (removed_() || !log_.damage().empty() || log_.truncations() != truncations_) return false;
  return shed_below_ || log_.settings().cleanup_compact;
}

void CompactionPass::abandon() {
  phase_ = Phase::releasing;
  if (shed_below_ && !removed_()) log_.shed_through_ = Offset{0};  // so that it is tried again
  if (!output_) return;
  context_.files.close(output_->file);
  const Status deleted = removed_() ? Ok{} : context_.disk.remove(log_.segment_path(output_->info));
  if (!deleted) LOG(warning, "{}", deleted.error().what);
  output_.reset();
}

void CompactionPass::failed(const Error& error) {
  abandon();
  if (error.code == Code::io)
    context_.fail(error);
  else if (error.code == Code::full)
    LOG(warning, "{}: not compacted; trying again later: {}", log_.path(), error.what);
  else
    log_.failed(error);
}

Status CompactionPass::collect(std::uint64_t& budget) {
  const Segment& segment = log_.segments()[log_.segment_holding(through_)];
  if (&segment == &log_.active() || segment.info.end > end_ || key_bytes_ > context_.config.compaction_key_bytes_max) {
    plan_groups();
    return Ok{};
  }
  const auto whole =
      scan(segment, budget, [this](const auto& header, Bytes batch) { return note_keys(header, batch); });
  if (!whole) return whole.error();
  if (*whole) through_ = segment.info.end;
  return Ok{};
}

bool CompactionPass::note_keys(const record::BatchHeader& header, Bytes batch) {
  if (header.next_offset() <= through_) return true;  // an earlier pass ended within this segment
  through_ = header.next_offset();
  if (header.control() || transactions_.aborted(header)) return true;
  auto reader = record::open_records(batch, header, context_.scratch, compacted_plain_bytes_max);
  for (record::RecordView view; reader && reader->next(view);) {
    if (!view.key) continue;
    const Offset offset = header.base_offset + view.offset_delta;
    if (latest_.insert_or_assign(std::string(as_text(*view.key)), offset).second)
      key_bytes_ += view.key->size() + key_entry_bytes;
  }
  return key_bytes_ <= context_.config.compaction_key_bytes_max;
}

void CompactionPass::plan_groups() {
  std::uint64_t size = 0;
  for (const Segment& segment : log_.segments().first(log_.segments().size() - 1)) {
    const disklog::SegmentInfo& info = segment.info;
    if (info.base >= through_ || info.end > end_) break;
    size += info.size;
    // Merged with a later period, records would outlive their retention.
    if (groups_.empty() || size > segment_bytes_limit(log_.settings()) ||
        info.end - groups_.back().front().base > INT32_MAX ||
        !same_period(log_.settings(), log_.id(), groups_.back().front().last_append_ms, info.last_append_ms)) {
      groups_.emplace_back();
      size = info.size;
    }
    groups_.back().push_back(info);
  }
  log_.pass_ = {through_, log_.kept_by_all()};
  cursor_ = {};
  phase_ = groups_.empty() ? Phase::releasing : Phase::rewriting;
}

Status CompactionPass::rewrite(std::uint64_t& budget, WallMillis wall) {
  const Group& group = groups_.front();
  if (!output_) TRY(begin_output(group));
  const disklog::SegmentInfo& input = group[output_->inputs_done];
  const Segment* const segment = log_.segment_at(input.base);
  if (segment == nullptr || segment->info.version != input.version) {  // retention deleted it
    abandon();
    return Ok{};
  }
  // The swap must know the furthest that tombstones were dropped.
  if (!shed_below_) log_.pass_.kept_by_all = std::max(log_.pass_.kept_by_all, log_.kept_by_all());
  const auto whole = scan(*segment, budget, [&](const auto& header, Bytes batch) {
    if (shed_below_)
      rewriter_->take_from(*shed_below_, header, batch);
    else
      rewriter_->take(header, batch, wall);
    return true;
  });
  if (!whole) return whole.error();
  TRY(write_output());
  if (!*whole || ++output_->inputs_done < group.size()) return Ok{};
  TRY(end_output(group));
  groups_.pop_front();
  if (!groups_.empty()) return Ok{};
  phase_ = Phase::releasing;
  log_.pass_.begun = true;
  log_.end_pass();
  return Ok{};
}

Result<port::FileId> CompactionPass::output_file(port::OpenMode mode) {
  return context_.files.get(output_->file, mode, [this] { return log_.segment_path(output_->info); });
}

Status CompactionPass::begin_output(const Group& group) {
  disklog::SegmentInfo info;
  info.base = split_at_.value_or(group.front().base);
  info.end = group.back().end;
  info.version = log_.next_version_++;
  info.compacted = true;
  for (const disklog::SegmentInfo& input : group) {
    info.last_append_ms = std::max(info.last_append_ms, input.last_append_ms);
    if (info.first_append_ms < 0) info.first_append_ms = input.first_append_ms;
  }
  output_ = Output{info, context_.files.new_key()};
  rewriter_.emplace(log_, latest_, transactions_, context_, info.base);
  if (const auto file = output_file(port::OpenMode::fresh); !file) return file.error();
  return Ok{};
}

Status CompactionPass::write_output() {
  const Buffer kept = rewriter_->output();
  if (kept.empty()) return Ok{};
  // A new file takes at most half of the free space. Appends need the rest. Shedding began only with room for its
  // bytes, but the disk rounds them up to blocks, and each new attempt would fail at the same place.
  const bool fits =
      shed_below_ ? context_.has_room(kept.size(), Purpose::metadata) : context_.has_room(rewriter_->size());
  if (!fits) return context_.no_room("compaction", rewriter_->size());
  const auto file = TAKE(output_file(port::OpenMode::existing));
  const Bytes bytes = kept;
  return context_.disk.write(file, rewriter_->size() - bytes.size(), {&bytes, 1});
}

Status CompactionPass::end_output(const Group& group) {
  const auto file = TAKE(output_file(port::OpenMode::existing));
  output_->info.size = rewriter_->size();
  output_->info.max_timestamp = rewriter_->index().max_timestamp();
  std::vector<std::uint32_t> versions;
  for (const disklog::SegmentInfo& input : group) versions.push_back(input.version);
  log_.replace_segments({output_->info, rewriter_->index(), std::move(versions), group.front().base}, file);
  context_.files.close(output_->file);
  output_.reset();
  return Ok{};
}

// Cold bytes are read in the background first.
bool CompactionPass::loads(port::FileId file, std::uint64_t end, std::uint64_t bytes) {
  if (loaded_ && !*loaded_) return true;
  const std::uint64_t left = end - cursor_.position;
  if (std::exchange(loaded_, nullptr) || left == 0) return false;
  if (context_.disk.cached(file, cursor_.position, std::min(left, 2 * bytes))) return false;
  loaded_ = std::make_shared<bool>(false);
  context_.disk.load(file, cursor_.position, std::min(left, 2 * bytes + compaction_load_bytes),
                     [loaded = loaded_] { *loaded = true; });
  return true;
}

Result<bool> CompactionPass::scan(const Segment& segment, std::uint64_t& budget, const Visit& visit) {
  const disklog::SegmentInfo& info = segment.info;
  if (cursor_.file != segment.key) cursor_ = {segment.key, 0, info.base};
  const auto file = TAKE(log_.file(segment));
  if (loads(file, info.size, budget)) {
    budget = 0;
    return false;
  }
  const auto corrupt = [&](std::string_view why) {
    return Error{Code::corrupt, fmt::format("{} at byte {}: {}", log_.segment_path(info), cursor_.position, why)};
  };
  Status read = Ok{};
  const disklog::WalkPlan plan{cursor_.position, info.size, cursor_.next, info.jumps()};
  const auto walked =
      disklog::walk(context_.disk, file, plan, [&](const record::BatchHeader& header, std::uint64_t at) {
        batch_.resize(header.total_bytes());
        const auto got = context_.disk.read(file, at, batch_);
        if (!got)
          read = log_.unreadable(got.error());
        else if (*got != batch_.size() || disklog::reaches_beyond(header, info.end))
          read = corrupt("a batch reaches beyond the end of the segment");
        if (!read) return false;
        cursor_ = {segment.key, at + batch_.size(), header.next_offset()};
        budget -= std::min<std::uint64_t>(budget, batch_.size());
        return visit(header, batch_) && budget > 0;
      });
  if (!walked) return log_.unreadable(walked.error());
  if (!read) return read.error();
  if (walked->stop == disklog::WalkStop::bad) return corrupt(walked->why);
  return cursor_.position == info.size;
}

}  // namespace edgelog::broker
