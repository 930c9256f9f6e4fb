#include "tests/sim/edge/agent_node.h"

#include <algorithm>
#include <utility>

namespace edgelog::sim::edge {

using namespace agent;

namespace {

constexpr std::size_t streams = 3;  // climate, doors, gaps
constexpr Duration tend_period = seconds(1);
int branches = 0;  // across agents of one seed: reset by the first agent

Config make_config(const Plan& plan, int index) {
  Config config;
  config.agent = "site-" + std::to_string(index);
  config.batch_bytes = plan.link.is_thin() ? 28'000 : 700;
  config.round_linger = plan.round_linger;
  config.defaults.linger = seconds(1);
  config.defaults.keep_delivered = plan.keep_delivered;
  if (plan.small_bound) config.defaults.bytes_max = 4'000;
  if (plan.small_age) config.defaults.age_max = seconds(60);
  StreamSettings doors = config.defaults;
  doors.linger = plan.round_linger > milliseconds(50) ? milliseconds(20) : agent::until_answered;
  doors.priority = plan.link.is_thin() ? 0 : 1;  // on a thin link its name must be enough
  doors.when_full = plan.when_full;
  if (plan.small_log) config.log_bytes_max = 14'000;
  config.deletion_linger = plan.deletion_linger;
  config.flash = plan.flash;
  config.handed_max = plan.handed_max;
  if (plan.small_sources) {  // what a device may still send of earlier boots is known
    config.sources_max = static_cast<std::uint32_t>(plan.devices) + 4;
    config.incarnations_max = 4;
  }
  config.streams["doors"] = doors;
  StreamSettings gaps = config.defaults;
  gaps.bytes_max = 1 << 20;
  gaps.age_max = seconds(1'000'000);
  config.streams[std::string(uplink::gaps_topic)] = gaps;
  gaps.when_full = WhenFull::block;
  config.streams[std::string(uplink::dead_letter_topic)] = gaps;
  return config;
}

}  // namespace

AgentNode::AgentNode(Base& base, const Plan& plan, Cloud& cloud, Checker& checker, LinkChecker& link_checker, int index)
    : base_(base),
      plan_(plan),
      cloud_(cloud),
      checker_(checker),
      link_checker_(link_checker),
      index_(index),
      config_(make_config(plan, index)) {
  name_ = config_.agent;
  if (index == 0) branches = 0;
  branch_ = ++branches;
  checker_.set_store(index_, &store_);
}

void AgentNode::start() {
  if (driver_) return;
  base_.say("{}: starts, branch {}", name_, branch_);
  ++life_;
  armed_ = never;
  opened_ = base_.now;
  dropped_ = dropped_durable_ = 0;
  checker_.started(index_);
  Persisted rows = store_.read();
  rows.lost = lost_;
  rows.acknowledgements = shared_memory_;
  checked_topics_.clear();
  recovered_topics_.clear();
  inherited_ids_.clear();
  for (const OriginRow& origin : rows.origins) inherited_ids_[origin.producer] = false;
  driver_ = std::make_unique<Driver>(
      config_, std::move(rows), base_.random.next(), !lost_.empty(), "sim",
      DriverPorts{*this, *this, [this] { return moment(); }, [this](Instant deadline) { wake_at(deadline); },
                  [this](const std::vector<Acknowledgement>& all) { keep_in_memory(all); }});
  driver_->add_input("mqtt", *this);
  drive([](Driver& driver) { driver.settle(); });
  const Instant first_dial = plan_.link.is_thin() ? Instant{} + LinkPlan::first_dial : Instant{};
  base_.at(std::max(first_dial, base_.now + base_.between(milliseconds(10), seconds(2))), [this, life = life_] {
    if (life == life_ && driver_) dial();
  });
  tick();
  if (driver_ && site.subscribed) site.subscribed();
}

// As in the real file, older entries remain behind the new ones.
void AgentNode::keep_in_memory(const std::vector<Acknowledgement>& all) {
  if (dying_) return;
  shared_memory_.resize(std::max(shared_memory_.size(), all.size()));
  std::ranges::copy(all, shared_memory_.begin());
}

void AgentNode::drive(const std::function<void(Driver&)>& call) {
  if (!driver_ || dying_) return;
  if (calls_++ == 0) low_published_ = false;
  call(*driver_);
  if (--calls_ == 0 && dying_) crash();
}

bool AgentNode::dies() {
  if (!dying_ && !healed_ && plan_.crash_per_effect > 0 && base_.random.chance(plan_.crash_per_effect, 100'000))
    dying_ = true;
  return dying_ || !base_.failure.empty();
}

void AgentNode::tend_driver() {
  const std::uint64_t before = driver_ ? core().counts().events_dropped : 0;
  drive([](Driver& driver) { driver.tend(); });
  judge_log_bound(before);
}

// As main() does.
void AgentNode::tick() {
  tend_driver();
  if (!driver_) return;
  if (plan_.small_age) checker_.judge_ages(index_, store_, opened_);
  base_.after(tend_period, [this, life = life_] {
    if (life == life_ && driver_) tick();
  });
}

// By the log's bound only what is over it goes, once.
void AgentNode::judge_log_bound(std::uint64_t before) {
  if (!driver_ || !plan_.small_log || plan_.small_bound || plan_.small_age) return;
  const std::uint64_t dropped = core().counts().events_dropped - before;
  if (dropped == 0) return;
  base_.check(Check::gaps_not_false, store_.bytes() > config_.log_bytes_max, [&] {
    return fmt::format("{}: dropped by the log's bound, and the log takes {} bytes only", name_, store_.bytes());
  });
  base_.check(Check::gaps_not_false, dropped_ == dropped_durable_,
              [&] { return name_ + ": dropped by the log's bound, before what was dropped before is durable"; });
  dropped_ += dropped;
}

void AgentNode::crash() {
  if (!driver_) return;
  base_.say("{}: dies", name_);
  if (!dying_) judge_accounts();
  base_.injected(Fault::agent_crash);
  driver_.reset();
  dying_ = false;
  ++life_;
  link_.reset();
  cloud_.disconnect(name_);
  connected_ = false;
  // Did the transaction that was under way reach the disk?
  if (under_way_ && base_.random.chance(1, 2)) {
    base_.injected(Fault::agent_crash_in_commit);
    apply(under_way_->work, nullptr);
  }
  under_way_.reset();
  if (plan_.batch_damaged > 0 && base_.random.chance(plan_.batch_damaged, 100) && store_.damage_any(base_.random))
    base_.injected(Fault::batch_damaged);
  if (plan_.log_damaged > 0 && base_.forger.chance(plan_.log_damaged, 100))
    if (const auto lost = store_.lose_any(base_.forger)) {
      base_.injected(Fault::agent_log_damaged);
      lost_.push_back(*lost);
    }
  if (base_.chance(plan_.copies_lost)) {
    base_.injected(Fault::copies_lost);
    store_.copies.lose_newest(base_.random.below(5));
  }
  if (base_.forger.chance(1, 2)) shared_memory_.clear();  // a power cut
  if (!shared_memory_.empty()) base_.injected(Fault::acknowledgements_kept);
  contents_.clear();
  pending_.clear();
  awaited_.clear();
  delivered_ = asked_ = 0;
  base_.after(base_.between(milliseconds(100), seconds(20)), [this, life = life_] {
    if (life == life_) start();
  });
}

void AgentNode::keep_image() {
  if (!lost_.empty()) return;  // what will be named is not yet
  // Rule 12: two lives that choose a partition from different counts may choose different ones.
  if (plan_.partitions_added.value() > 0 && !store_.all_placed(streams)) return;
  images_.push_back(store_);
  if (images_.size() > 6)
    images_.erase(images_.begin() + static_cast<std::ptrdiff_t>(base_.random.below(images_.size() - 1)));
}

void AgentNode::restore_image() {
  if (images_.empty()) return;
  if (driver_) crash();
  base_.injected(Fault::image_restored);
  // Another life may go on from the same image later: it stays. The present one may come back too.
  const Store before = store_;
  store_ = images_[base_.random.below(images_.size())];
  shared_memory_.clear();
  checker_.restored(branch_, store_);
  const bool kept = lost_.empty() && (plan_.partitions_added.value() == 0 || before.all_placed(streams));
  if (kept && base_.random.chance(1, 3)) images_.push_back(before);
  lost_.clear();
  branch_ = ++branches;
  base_.say("{}: put back to an older image, branch {}", name_, branch_);
}

void AgentNode::dial() {
  const LinkPlan& link = plan_.link;
  if (!link.is_thin()) return connect();
  const auto current = [this, life = life_, number = ++dials_] { return life == life_ && number == dials_; };
  base_.after(link.handshake(), [this, current] {
    if (current()) connect();
  });
  if (!link.resets()) return;
  base_.after(link.life, [this, current] {
    if (!current()) return;
    base_.injected(Fault::link_reset);
    cut_uplink(milliseconds(200));
  });
}

void AgentNode::connect() {
  if (connected_ || !driver_) return;
  connected_ = true;
  handed_ = 0;
  in_flight_ = 0;
  ++session_;
  base_.say("{}: connected", name_);
  checker_.connected(index_);
  Cloud::AgentLink link;
  link.session = session_;
  link.answers = [this](const uplink::Answers& answers) {
    link_.down(uplink::encode(answers).size(), [this, answers] {
      if (!driver_) return;
      checker_.answered(index_, answers);
      checker_.told_time(index_, answers.gateway_time);
      hear_answers(answers);
    });
  };
  link.told = [this](const Buffer& payload) { link_.down(payload.size(), [this, payload] { hear_own(payload); }); };
  cloud_.connect(name_, std::move(link));
  drive([](Driver& driver) { driver.connected(); });
}

void AgentNode::hear_own(const Buffer& payload) {
  if (!driver_) return;
  if (uplink::SiteList list; uplink::decode(payload, list))
    for (const uplink::SiteTopic& topic : list.topics)
      base_.check(Check::only_own_topics, topic.name != foreign_topic,
                  [&] { return fmt::format("{} is told of {}", name_, topic.name); });
  hear(payload);
}

bool AgentNode::knows_epochs(const LogModel& log) const {
  return driver_ && std::ranges::all_of(core().status(), [&](const StreamStatus& stream) {
           const std::int32_t partition = stream.partition.value();
           return partition < 0 || stream.leader_epoch == log.epoch(stream.state.topic, partition);
         });
}

void AgentNode::hear(Buffer payload) {
  ++messages_;
  drive([&](Driver& driver) {
    if (!driver.uplink_message(payload)) base_.fail(name_ + " does not understand a gateway");
  });
}

void AgentNode::cut_uplink(Duration wait) {
  if (!driver_ || !connected_) return;
  base_.injected(Fault::uplink_cut);
  base_.say("{}: uplink cut for {} ms", name_, to_millis(wait));
  link_.reset();
  cloud_.disconnect(name_);
  connected_ = false;
  ++session_;
  drive([](Driver& driver) { driver.disconnected(); });
  base_.after(wait, [this, life = life_] {
    if (life == life_ && driver_) dial();
  });
}

void AgentNode::set_short_of_space(bool is) {
  if (is) base_.injected(Fault::short_of_space);
  if (is && plan_.copies_lost > 0) store_.copies.lose_oldest(base_.random.below(100));
  if (std::exchange(short_of_space_, is) == is || !driver_) return;
  base_.say("{}: {}short of space", name_, is ? "" : "no longer ");
  tend_driver();
}

void AgentNode::jump_clock() {
  base_.injected(Fault::agent_clock_jump);
  // A little wrong, or so much that anybody sees it: what lies between an agent cannot know (tests/sim/README.md).
  const std::int64_t little = std::max<std::int64_t>(plan_.rules.memory.value() / 16, 1);
  skew_ = base_.random.chance(1, 2) ? Duration{base_.random.between(-little, std::min(little, seconds(20'000).value()))}
                                    : seconds(base_.random.between(-20'000, 20'000));
  if (skew_ > seconds(0) && skew_ < seconds(2'000) && skew_.value() > little) skew_ = seconds(2'000);
  base_.say("{}: its clock is {} s off", name_, to_millis(skew_) / 1000);
}

void AgentNode::heal() {
  healed_ = true;
  set_short_of_space(false);
  skew_ = Duration{0};
}

void AgentNode::wake_at(Instant deadline) {
  if (deadline == never) return;
  const Instant due = std::max(deadline, base_.now + microseconds(1));
  if (armed_ != never && armed_ > base_.now && armed_ <= due) return;
  armed_ = due;
  base_.at(due, [this, life = life_, due] {
    if (life != life_ || armed_ != due || !driver_) return;
    armed_ = never;
    drive([](Driver& driver) { driver.wake(); });
  });
}

bool AgentNode::quiet() const {
  if (!driver_ || !core().all_acknowledged() || !awaited_.empty() || asked_ < delivered_) return false;
  const auto all = core().status();
  return std::all_of(all.begin(), all.end(), [](const StreamStatus& s) { return s.state.state == 0; });
}

std::string AgentNode::describe() const {
  if (!driver_) return name_ + " is down";
  std::string out = name_ + (connected_ ? "" : " (not connected)");
  for (const StreamStatus& s : core().status())
    out += fmt::format("; {}: state {} {} oldest {} newest {} bytes {} in flight {}", s.state.topic,
                       static_cast<int>(s.state.state), s.waits_for, s.state.oldest.value(), s.state.newest.value(),
                       s.state.bytes, s.in_flight);
  return out;
}

}  // namespace edgelog::sim::edge
