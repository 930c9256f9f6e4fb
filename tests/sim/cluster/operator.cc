// The simulator `operator`: somebody runs the documented commands in random order, and some by mistake. Restores use
// the real planner and driver. An acknowledged event that has reached the bucket or the file must stay readable, or be
// set aside so that it can be brought back, unless the operator agreed to lose it. Meanwhile a site keeps
// sending, and a reader copies its events in transactions.
#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "cloud-broker/cluster/salvager.h"
#include "cloud-broker/partition/start_record.h"
#include "cloud-broker/restore/drivers/histories.h"
#include "cloud-broker/restore/drivers/perform.h"
#include "cloud-broker/restore/drivers/reader_notes.h"
#include "cloud-broker/restore/drivers/survey.h"
#include "common/wire/operator_configs.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/copier.h"
#include "tests/sim/cluster/sending_site.h"
#include "tests/support/map_bucket.h"

namespace edgelog::sim::cluster {
namespace {

class Operator {
 public:
  Operator(std::uint64_t seed, Trace& trace) : random_(seed), trace_(trace) {
    result_.faults.resize(steps);
    result_.checks.resize(rules);
  }

  SeedResult run() {
    is_cluster_ = random_.chance(1, 5);
    real_ = &install();
    real_->start();
    site_.send_to(*real_);
    create_topic();
    for (int count = 0; count < 7 && result_.failure.empty(); ++count) {
      write_some(*real_);
      copy_events();
      take_stock();
      take_step();
      take_stock();
      copy_events();
    }
    while (result_.failure.empty() && undelete()) take_stock();
    result_.simulated = events_.now() - Instant{};
    return result_;
  }

 private:
  enum Step : std::size_t {
    backup,
    restored,
    rehearsal,
    clone,
    recovery,
    stale_recovery,
    deletion,
    undeletion,
    purge,
    truncation,
    damage,
    deletion_in_use,
    hole,
    steps
  };
  enum Rule : std::size_t { kept, knows_bucket, names_losses, sole_owner, works, site_whole, copy_whole, rules };
  using ErrorCode = wire::ErrorCode;
  using TakeOver = edgelog::broker::TakeOver;

  void say(const std::string& text) { trace_.line(events_.now(), text); }
  void note(Step step, const std::string& text) {
    ++result_.faults[step];
    say(text);
  }
  bool expect(bool holds, Rule rule, const std::string& otherwise) {
    ++result_.checks[rule];
    if (!holds && result_.failure.empty()) result_.failure = otherwise;
    return holds;
  }
  void expect_among(const EventNumbers& wanted, const EventNumbers& found, Rule rule, const std::string& what) {
    const auto lacking = std::ranges::find_if(wanted, [&found](std::int64_t each) { return !found.contains(each); });
    expect(lacking == wanted.end(), rule, lacking == wanted.end() ? "" : fmt::format("event {} {}", *lacking, what));
  }

  Installation& install() {
    const Node::Told told{[](Node&) {}, [](Node&) {}, [this](const std::string& why) { expect(false, works, why); },
                          [this](const std::string& text) { say(text); }};
    return *all_.emplace_back(std::make_unique<Installation>(events_, random_, bucket_, is_cluster_ ? 3 : 1, told));
  }
  std::string any_topic(Installation& where) {
    const std::vector<std::string> names = where.topics();
    return names.empty() ? std::string() : names[random_.below(names.size())];
  }
  void create_topic() {
    const std::int16_t replicas = is_cluster_ && random_.chance(1, 2) ? 3 : 1;
    expect(real_->create("doors", replicas, random_.chance(1, 2)), works, "the topic cannot be created");
  }
  void write_some(Installation& where) {
    if (&where == real_ && real_->topics().empty()) create_topic();
    const std::string topic = any_topic(where);
    for (std::int64_t left = random_.between(1, 8); left > 0 && !topic.empty(); --left)
      if (!expect(where.write(topic, next_event_++), works, topic + " takes no event")) return;
    where.pass(milliseconds(random_.between(0, 4'000)));
  }

  // ---- What is there.

  edgelog::broker::Asides asides() { return real_->metadata().asides(); }

  EventNumbers events_of(const edgelog::broker::Aside& aside) {
    EventNumbers numbers;
    for (const auto& part : aside.parts) {
      const auto manifest = restore::fetch_manifest(direct_, part.tier.manifest);
      if (!manifest || aside.purged) continue;
      std::ignore =
          restore::read_history(direct_, {}, {part.tier, *manifest}, part.tier.start, [&](const auto& frame) -> Status {
            add_event_numbers(numbers, frame.batches);
            return Ok{};
          });
    }
    return numbers;
  }

  // Checks that nothing is missing, and notes what must stay from now on.
  void take_stock() {
    if (!expect(result_.failure.empty() && real_->controller() != nullptr, works, "there is no controller")) return;
    readable_ = uploaded_ = {};
    for (const std::string& topic : real_->topics()) {
      const Offset uploaded_end = real_->uploaded_end(topic);
      const auto found = real_->read(topic);
      if (!expect(found.has_value(), kept, topic + " cannot be read to its end")) return;
      for (const auto& [offset, number] : *found) {
        readable_.insert(number);
        if (offset < uploaded_end) uploaded_.insert(number);
      }
    }
    EventNumbers set_aside;
    for (const auto& [id, aside] : asides()) set_aside.merge(events_of(aside));
    EventNumbers all = readable_;
    all.insert(set_aside.begin(), set_aside.end());
    expect_among(must_stay_, all, kept, "is neither readable nor set aside");
    expect_among(std::exchange(must_be_readable_, {}), readable_, knows_bucket, "has not come back");
    must_stay_ = uploaded_;
    must_stay_.merge(set_aside);
  }

  bool has_problem(std::string_view words) { return real_->problems().find(words) != std::string::npos; }

  // The operator follows the alert's advice.
  void copy_events() {
    if (!result_.failure.empty()) return;
    const std::optional<bool> planned = std::exchange(plan_names_copier_, std::nullopt);
    const bool is_named = has_problem(wire::hole_problem);
    Copier copier(*real_);
    auto lacking = copier.run();
    if (!expect(lacking.has_value(), works, "the copier cannot work")) return;
    expect(lacking->empty() || is_named, copy_whole, "the copy has a hole that status does not name");
    if (!is_named) return;
    note(hole, real_->problems() + "group seek --to start");
    expect(planned.value_or(true), copy_whole, "status names a hole that the plan did not");
    expect(has_problem(wire::hole_problem), copy_whole, "the hole is forgotten once the group goes on");
    lacking = copier.seek_to_start() ? copier.run() : std::nullopt;
    real_->pass(seconds(2));
    expect(lacking && lacking->empty() && !has_problem(wire::hole_problem), copy_whole, "the hole stays after a seek");
  }

  // ---- The steps.

  void take_step() {
    if (!result_.failure.empty()) return;
    const std::uint64_t choice = random_.below(13);
    if (choice == 12) return delete_topic_in_use();
    if (choice == 0) return delete_topic();
    if (choice == 1) return void(undelete());
    if (choice == 2) return random_.chance(1, 2) ? purge_one() : delete_records();
    if (is_cluster_) return choice <= 4 ? recover_from_stale_broker() : recover();
    if (choice <= 4) return back_up();
    if (choice == 5) return restore_after_mistake();
    if (choice == 6) return rehearse();
    if (choice == 7) return random_.chance(1, 4) ? restore_after_clone() : clone_disk();
    lose_and_restore(any_file());
  }

  void back_up() {
    note(backup, "backup");
    files_.push_back(real_->backup_file());
  }

  void delete_topic() {
    const std::string topic = any_topic(*real_);
    note(deletion, "topic delete " + topic);
    expect(real_->remove(topic), works, topic + " cannot be deleted");
    real_->pass(seconds(10));
  }

  void delete_topic_in_use() {
    const std::string topic = SendingSite::topic;
    note(deletion_in_use, "topic delete " + topic + ", and topic undelete");
    const auto before = real_->read(topic);
    real_->pass(seconds(4));  // for the upload
    if (!expect(before && real_->remove(topic), works, topic + " cannot be deleted")) return;
    real_->pass(seconds(8));
    const std::int64_t waiting = site_.next();
    expect(has_problem(wire::held_name_problem), site_whole, "no alert says that events wait");
    const edgelog::broker::Asides all = asides();
    const auto aside = std::ranges::max_element(all, {}, [&topic](const auto& each) {
      return std::pair(each.second.name == topic && !each.second.purged, each.second.at);
    });
    const auto bring_back = [&](auto& service, const auto& done) { service.undelete(aside->first, topic, done); };
    if (!expect(aside != all.end() && real_->act(bring_back) == ErrorCode::none, site_whole, "the undelete fails"))
      return;
    real_->pass(seconds(10));
    const std::int64_t acknowledged = site_.next();
    std::map<std::int64_t, int> times;
    for (const auto& [offset, number] : real_->read(topic).value_or(*before)) ++times[number];
    for (const auto& [offset, number] : *before) expect(times[number] > 0, site_whole, "an old event is missing");
    for (std::int64_t number = waiting; number < std::max(acknowledged, waiting + 1); ++number)
      expect(times[number] == 1, site_whole, fmt::format("event {} is there {} times", number, times[number]));
    expect(!has_problem(wire::held_name_problem), site_whole, "the alert outlasts the undelete");
  }

  void delete_records() {
    const std::string topic = any_topic(*real_);
    const auto found = real_->read(topic);
    if (!found || found->empty()) return;
    const Offset below{random_.between(found->begin()->first.value(), found->rbegin()->first.value() + 1)};
    note(truncation, fmt::format("DeleteRecords {} below {}", topic, below.value()));
    for (const auto& [offset, number] : *found)
      if (offset < below) must_stay_.erase(number);
    expect(real_->delete_records(topic, below), works, "DeleteRecords fails");
    real_->pass(seconds(6));
  }

  std::string any_aside() {
    std::vector<std::string> ids;
    for (const auto& [id, aside] : asides())
      if (aside.events() > 0 && !aside.purged && !is_of_site(aside.name) && !aside.name.starts_with("__"))
        ids.push_back(id);
    return ids.empty() ? std::string() : ids[random_.below(ids.size())];
  }

  bool undelete() {
    const std::string id = any_aside(), name = fmt::format("back-{}", next_event_++);
    if (id.empty()) return false;
    note(undeletion, fmt::format("topic undelete {} --as {}", id, name));
    must_be_readable_ = events_of(asides().at(id));
    const ErrorCode error = real_->act([&](auto& service, const auto& done) { service.undelete(id, name, done); });
    real_->pass(seconds(6));
    return expect(error == ErrorCode::none, works, "the undelete fails");
  }

  void purge_one() {
    const std::string id = any_aside();
    if (id.empty()) return;
    note(purge, "topic purge " + id);
    for (const std::int64_t number : events_of(asides().at(id)))
      if (!readable_.contains(number)) must_stay_.erase(number);
    const ErrorCode error = real_->act([&](auto& service, const auto& done) { service.purge({id}, done); });
    expect(error == ErrorCode::none, works, fmt::format("the purge fails with error {}", static_cast<int>(error)));
  }

  ErrorCode take_over(Installation& heir) {
    return heir.act([](auto& service, const auto& done) { service.take_over(TakeOver::from_stopped, done); });
  }
  // It waits for the claims to lapse, and afterwards for the sweep.
  void take_over_for_good() {
    real_->pass(seconds(7));
    expect(take_over(*real_) == ErrorCode::none, works, "the take-over fails");
    real_->pass(seconds(15));
  }

  void damage_metadata() {
    const auto newest =
        std::ranges::find_if(bucket_.objects.rbegin(), bucket_.objects.rend(), [this](const auto& each) {
          return each.first.ends_with(".backup") && bucket_.objects.contains(tier::spare_key(each.first));
        });
    if (newest == bucket_.objects.rend()) return;
    note(damage, "a bit flips in " + newest->first);
    newest->second[newest->second.size() / 2] ^= std::byte{1};
  }

  // Returns the plan that was performed.
  Result<restore::Plan> restore_into(Node& target, const std::string* file, restore::Choices choices) {
    const auto read_file = [file](const restore::VisitFrame& visit) {
      std::istringstream in(*file);
      return restore::read_archive(in, "the file", visit);
    };
    restore::Outline outline;
    if (file != nullptr)
      TRY(read_file([&outline](const restore::Frame& frame, std::int64_t) { return outline.add(frame); }));
    restore::BucketAccess access{direct_, Prng(random_.next()), 1};
    const auto findings = TAKE(restore::survey(access, file != nullptr ? &outline : nullptr, ""));
    const restore::Sources sources{file != nullptr ? &outline : nullptr, &findings};
    const std::string generation = tier::generation_name(target.wall(), random_.next());
    restore::Plan plan = restore::make_plan(sources, choices, generation);
    if (!plan.conflicts.empty()) {
      choices.keep = random_.chance(1, 2) ? restore::Keep::file : restore::Keep::bucket;
      say(fmt::format("{}: --keep {}", plan.conflicts.front().why,
                      choices.keep == restore::Keep::file ? "file" : "bucket"));
      plan = restore::make_plan(sources, choices, generation);
    }
    TRY(restore::name_readers_ahead(direct_, sources, plan));
    TRY(restore::stop_predecessors(direct_, plan));
    testing::SimDisk& disk = target.disk();
    restore::LogBuilder builder(
        plan.heading, {disk, [&disk] { ASSERT(disk.complete()); }, target.id(), target.wall(), random_.next()});
    TRY(builder.open());
    TRY(restore::perform(plan, {sources, &access, read_file}, builder));
    TRY(builder.finish(std::nullopt));
    return plan;
  }

  EventNumbers events_in(const std::string& file) {
    EventNumbers numbers;
    std::istringstream in(file);
    std::ignore =
        restore::read_archive(in, "the file", [&numbers](const restore::Frame& frame, std::int64_t) -> Status {
          const auto* const batches = std::get_if<restore::Batches>(&frame);
          if (batches != nullptr && batches->partition.topic != edgelog::broker::metadata_topic_id)
            add_event_numbers(numbers, batches->batches);
          return Ok{};
        });
    return numbers;
  }

  // The file then has events that the bucket lacks, and the bucket later ones.
  void restore_after_mistake() {
    back_up();
    delete_records();
    write_some(*real_);
    take_stock();
    if (result_.failure.empty()) lose_and_restore(&files_.back());
  }

  // Original and clone may then have deleted the same topic, with different events at the same offsets.
  void restore_after_clone() {
    clone_disk();
    take_stock();
    back_up();
    delete_topic();
    take_stock();
    if (undelete()) take_stock();
    if (result_.failure.empty()) lose_and_restore(&files_.back());
  }

  const std::string* any_file() {
    return files_.empty() || random_.chance(1, 4) ? nullptr : &files_[random_.below(files_.size())];
  }

  // Without a file it restores from the bucket alone.
  void lose_and_restore(const std::string* file) {
    real_->pass(seconds(3));  // The bucket learns of a new topic within an interval.
    real_->kill();
    if (random_.chance(1, 3)) damage_metadata();
    const restore::Choices choices{.as_of_file = file != nullptr && random_.chance(1, 3),
                                   .take_over = random_.chance(1, 2)};
    note(restored,
         fmt::format("restore {}{}{}", file != nullptr ? fmt::format("file {}", file - files_.data()) : "the bucket",
                     choices.as_of_file ? " --as-of-file" : "", choices.take_over ? " --take-over" : ""));
    real_ = &install();
    const auto plan = restore_into(real_->node(), file, choices);
    if (!expect(static_cast<bool>(plan), works, plan ? "" : "the restore fails: " + plan.error().what)) return;
    real_->node().disk().kill();
    real_->node().restored = true;
    real_->start();
    site_.send_to(*real_);
    plan_names_copier_ = std::ranges::any_of(
        plan->notes, [](const std::string& note) { return note.ends_with(std::string(Copier::group) + "."); });
    const auto is_of_operator = [](const restore::Events& left) { return !is_of_site(left.name); };
    if (std::ranges::none_of(plan->left_in_bucket, is_of_operator)) must_be_readable_ = uploaded_;
    std::int64_t named = 0;
    for (const restore::Events& left : plan->left_in_bucket) named += is_of_operator(left) ? left.count : 0;
    const EventNumbers before = uploaded_;
    if (file != nullptr && std::ranges::none_of(plan->left_in_file, is_of_operator))
      must_be_readable_.merge(events_in(*file));
    take_over_for_good();
    take_stock();
    const auto left = std::ranges::count_if(before, [this](std::int64_t each) { return !readable_.contains(each); });
    expect(left <= named, names_losses, fmt::format("the restore left {} events out, and named {}", left, named));
  }

  void rehearse() {
    note(rehearsal, "a rehearsal");
    real_->pass(seconds(3));
    Installation& trial = install();
    const auto plan = restore_into(trial.node(), nullptr, {});
    if (!expect(static_cast<bool>(plan), works, plan ? "" : "the rehearsal fails: " + plan.error().what)) return;
    trial.node().disk().kill();
    trial.start();
    write_some(trial);
    write_some(*real_);
    expect(take_over(trial) == ErrorCode::policy_violation, sole_owner,
           "a rehearsal takes over from a running cluster");
    trial.remove(any_topic(trial));
    trial.pass(seconds(5));
    trial.kill();
    write_some(*real_);
    real_->pass(seconds(3));
  }

  void clone_disk() {
    note(clone, "the disk is cloned, and a topic is deleted on the clone");
    real_->pass(seconds(3));  // A copy from before the first generation shares nothing with its original.
    real_->kill();
    Installation& copy = install();
    copy.node().copy_disk_of(real_->node());
    real_->start();
    copy.start();
    copy.pass(seconds(10));
    for (Installation* const each : {real_, &copy})
      expect(each->node().shard().tier().problem_text().starts_with("Two clusters"), sole_owner,
             "a clone is not noticed");
    bucket_.removing = [this](const std::string& key) {
      expect(key.find("/data/") == std::string::npos, sole_owner, key + " is deleted while two clusters run");
    };
    write_some(copy);
    write_some(*real_);
    copy.remove(any_topic(copy));
    copy.pass(seconds(10));
    bucket_.removing = [](const std::string&) {};
    copy.kill();
    must_be_readable_ = readable_;
    take_over_for_good();
  }

  void lose_disks(int first, int count) {
    for (int each = first; each < first + count; ++each) {
      Node& node = real_->node(each % 3);
      node.kill(false);
      node.lose_disk();
      ASSERT(edgelog::broker::cluster::consent_to_loss(node.disk()));
    }
    real_->net().heal();
    real_->start();
    real_->pass(seconds(10));
  }

  // Afterwards only the bucket knows the new topic.
  void recover_from_stale_broker() {
    const int stale = static_cast<int>(random_.below(3));
    const std::string topic = fmt::format("late-{}", next_event_);
    note(stale_recovery, fmt::format("broker {} misses {}, and the other disks are lost", stale + 1, topic));
    real_->pass(seconds(3));
    real_->net().isolate(stale);
    real_->pass(seconds(5));
    if (!expect(real_->create(topic, 3, false) && real_->write(topic, next_event_), works, topic + " takes no event"))
      return;
    copy_events();
    real_->pass(seconds(6));
    must_stay_.insert(next_event_++);
    if (random_.chance(1, 2)) {
      say("the command runs on the survivor too");
      Node& survivor = real_->node(stale);
      survivor.kill(false);
      ASSERT(edgelog::broker::mark_as_restored(survivor.disk()));
      ASSERT(edgelog::broker::cluster::consent_to_loss(survivor.disk()));
    }
    lose_disks(stale + 1, 2);
    real_->pass(seconds(15));
    for (const auto& [id, aside] : asides())
      expect(aside.name != topic, names_losses, topic + " is set aside, and will expire, although nobody was asked");
    must_be_readable_ = uploaded_;
    take_over_for_good();
  }

  void recover() {
    const int first = static_cast<int>(random_.below(3)), lost = static_cast<int>(random_.between(1, 2));
    note(recovery, fmt::format("{} disks from broker {} on are lost: recover together", lost, first + 1));
    lose_disks(first, lost);
    must_be_readable_ = uploaded_;
    take_over_for_good();
  }

  Prng random_;
  Trace& trace_;
  SeedResult result_;
  Events events_;
  Net unused_net_{events_, random_};
  SimBucket bucket_{events_, unused_net_, random_};
  testing::MapBucket direct_{bucket_.objects};
  std::vector<std::unique_ptr<Installation>> all_;
  Installation* real_ = nullptr;
  SendingSite site_{events_, random_};
  std::optional<bool> plan_names_copier_;  // after a restore
  bool is_cluster_ = false;
  std::vector<std::string> files_;
  std::int64_t next_event_ = 1;
  EventNumbers readable_, uploaded_;  // at the last stock-taking
  EventNumbers must_stay_, must_be_readable_;
};

}  // namespace

Kind operator_kind() {
  return {"operator",
          {"backup", "restore", "rehearsal", "cloned disk", "recover together", "stale survivor", "deleted topic",
           "undelete", "purge", "DeleteRecords", "damaged metadata", "deleted topic in use", "hole in a copy"},
          {"events are readable or set aside", "a recovery knows what file and bucket have",
           "a plan names what it leaves", "only a sole owner deletes", "commands work",
           "a site's events wait for an undelete", "a copy is whole or its hole is named"},
          [](std::uint64_t seed, Trace& trace) { return Operator(seed, trace).run(); }};
}

}  // namespace edgelog::sim::cluster
