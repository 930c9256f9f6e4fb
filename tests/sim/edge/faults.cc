#include "tests/sim/edge/faults.h"

#include <algorithm>
#include <array>

namespace edgelog::sim::edge {

namespace {

// Leaves the faults that must cost no fence, and makes sure of restarts and elections.
void make_ordinary(Plan& plan, Prng& random) {
  plan.ordinary = true;
  plan.agent_crash = seconds(random.between(20, 120));
  plan.leader_change = seconds(random.between(10, 120));
  plan.image = plan.restore = plan.put_back = plan.clock_jump = plan.gateway_clock = Duration{0};
  plan.small_bound = plan.small_age = plan.small_messages = plan.small_log = false;
  plan.forged = plan.log_damaged = plan.batch_damaged = 0;
  plan.uplink_delay = plan.uplink_reorder = plan.uplink_repeat =
      0;  // two late refusals with 45 look like a lasting one
  if (random.chance(3, 4)) plan.stale_leader = 0;
  plan.rules.refused_every = plan.rules.twins = 0;
  plan.rules.memory = seconds(86'400);
}

// One site, and no fault but its link.
void keep_only_the_link(Plan& plan) {
  Plan calm;
  calm.rules.kafka = plan.rules.kafka;
  calm.rules.memory = seconds(86'400);
  calm.round_linger = plan.round_linger;
  calm.deletion_linger = plan.deletion_linger;
  calm.ordinary = calm.link.is_only_fault = true;
  plan = calm;
}

// A third of the links are 2G: unbroken, or reset every 15 s, or with TLS every 30 s.
void draw_link(Plan& plan, Prng& random) {
  LinkPlan& link = plan.link;
  const bool is_2g = random.chance(1, 3);
  link.bytes_per_second = is_2g ? 2000 : random.between(500, 1000) << random.below(7);
  link.round_trip = is_2g ? seconds(2) : milliseconds(random.between(200, 625) << random.below(5));
  link.buffer_bytes = random.between(0, link.bytes_per_second);
  link.tls = random.chance(1, 2);
  // Heartbeat and list come first.
  const Duration lost{link.handshake().value() + link.round_trip.value() * 3 / 2 + link.time_for(1200).value()};
  if (random.chance(1, 2)) {
    link.life = Duration{lost.value() + link.round_trip.value() + seconds(random.between(5, 35)).value()};
    if (is_2g) link.life = seconds(link.tls ? 30 : 15);
    link.sending_time = Duration{link.life.value() - lost.value()};
  }
  // Some minutes of work, but few enough events for a quick seed.
  const std::int64_t bytes = std::min<std::int64_t>(link.bytes_per_second * (link.resets() ? 30 : 120), 400'000);
  link.backlog_events = std::min<std::int64_t>(bytes / (LinkPlan::reading_bytes + 20), 600);
  if (random.chance(1, 2)) link.picture_bytes = static_cast<std::int32_t>(random.between(bytes / 4, bytes));
}

// The link lasts into the phase without faults. Limits that are made for tiny batches do not go with it.
void make_thin(Plan& plan, Prng& random) {
  if (random.chance(1, 2)) keep_only_the_link(plan);
  plan.small_bound = plan.small_messages = plan.small_log = plan.idles = false;
  plan.site_rate = 0;
  plan.rules.memory = seconds(86'400);
  plan.modulus = 0;  // a burst of the backlog can run half a counter ahead, and then nobody can tell a repeat
  plan.devices = 3;
  plan.pace = seconds(random.between(20, 60));
  draw_link(plan, random);
}

// Leaves the faults under which every kept event must return.
void keep_only_restores(Plan& plan) {
  plan.only_restores = plan.rules.always_leaps = true;
  plan.image = plan.restore = Duration{0};
  plan.small_messages = false;
  plan.rules.refused_every = 0;
  plan.rules.retention = plan.rules.ahead_max = seconds(86'400);
}

}  // namespace

Plan draw_plan(Prng& random, Prng& forger) {
  Plan plan;
  const auto often = [&](std::uint64_t of_hundred) { return random.chance(of_hundred, 100); };
  const auto rate = [&](std::uint64_t of_hundred, std::uint64_t most) {
    return often(of_hundred) ? 1 + random.below(most) : std::uint64_t{0};
  };
  const auto every = [&](std::uint64_t of_hundred, std::int64_t least, std::int64_t most) {
    return often(of_hundred) ? seconds(random.between(least, most)) : Duration{0};
  };
  plan.uplink_loss = rate(50, 300);
  plan.uplink_repeat = rate(50, 300);
  plan.uplink_delay = rate(50, 200);
  plan.uplink_reorder = rate(40, 200);
  plan.site_loss = rate(40, 100);
  plan.site_repeat = rate(40, 200);
  plan.answer_lost = rate(40, 200);
  plan.produce_slow = rate(30, 50);
  plan.stale_leader = rate(40, 500);
  plan.crash_per_effect = rate(30, 300);
  plan.commit_fails = rate(15, 100);
  plan.slow_disk = often(15);
  plan.uplink_cut = every(50, 30, 300);
  plan.site_killed = every(30, 60, 300);
  plan.agent_crash = every(50, 40, 300);
  plan.gateway_crash = every(40, 60, 400);
  plan.gateway_pause = every(30, 60, 400);
  plan.shard_moves = every(40, 30, 300);
  plan.leader_change = every(50, 20, 300);
  plan.lose_tails = often(60);
  plan.rules.lose_tails = plan.lose_tails && often(60);
  plan.put_back = every(15, 120, 600);
  plan.unavailable = every(20, 100, 400);
  plan.unlisted = every(10, 100, 400);
  plan.device_reboot = every(40, 60, 400);
  plan.clock_jump = every(20, 100, 400);
  const bool images = often(30);
  if (images) {
    plan.image = seconds(random.between(20, 200));
    plan.restore = seconds(random.between(60, 400));
  }
  plan.partitions_added = every(15, 100, 500);
  plan.small_bound = often(25);
  plan.small_age = often(10);
  plan.small_messages = often(10);
  plan.small_log = often(10);
  if (often(40)) plan.when_full = random.chance(1, 2) ? agent::WhenFull::block : agent::WhenFull::drop_newest;
  // Where an image is put back, or a stream blocks for long, nobody knows how often a number has wrapped since.
  if (!images && plan.when_full != agent::WhenFull::block && often(30)) plan.modulus = 256;
  plan.rules.kafka = often(60);
  // Half of it is longer than any copy lives on its way, and leaves a clock something to be wrong by.
  const bool short_memory = often(30);
  plan.rules.memory = short_memory ? seconds(random.between(300, 900)) : seconds(86'400);
  if (often(20)) plan.rules.retention = seconds(random.between(100, 500));
  plan.rules.ahead_max = seconds(random.between(60, 3600));
  plan.safety = seconds(random.between(200, 1200));
  plan.devices = static_cast<int>(random.between(2, 6));
  plan.partitions = static_cast<int>(random.between(1, 3));
  plan.ring = often(30) ? 64 : 1024;
  plan.two_agents = often(25);
  plan.round_linger = milliseconds(often(50) ? 2 : 100);
  plan.pace = milliseconds(random.between(300, 4000));
  plan.gateway_clock = every(15, 100, 400);
  plan.look_slow = rate(30, 500);
  if (forger.chance(30, 100)) plan.forged = 1 + forger.below(50);
  if (plan.put_back.value() == 0 && forger.chance(10, 100)) plan.put_back = seconds(forger.between(30, 200));
  if (forger.chance(15, 100)) plan.batch_damaged = 1 + forger.below(60);
  if (forger.chance(40, 100)) plan.answers_gathered = 1 + forger.below(300);
  if (forger.chance(10, 100)) plan.short_of_space = seconds(forger.between(60, 400));
  if (forger.chance(15, 100)) plan.log_damaged = 1 + forger.below(40);
  if (forger.chance(20, 100)) plan.gateway_cut = seconds(forger.between(40, 400));
  plan.small_sources = forger.chance(20, 100);
  if (forger.chance(20, 100)) plan.handed_max = static_cast<std::uint32_t>(1 + forger.below(6));
  if (forger.chance(15, 100)) {  // some ten messages of a seed, whatever its pace
    const auto messages = static_cast<std::uint64_t>(plan.devices * (plan.safety.value() / plan.pace.value()));
    plan.rules.refused_every = 20 + messages / 8;
    plan.rules.refused_with = std::array<std::int16_t, 4>{2, 10, 18, 87}[forger.below(4)];
  }
  if (plan.put_back.value() > 0 && forger.chance(50, 100)) plan.rules.twins = 20 + forger.below(80);
  if (forger.chance(15, 100)) plan.site_queue = 20 + forger.below(40);
  if (forger.chance(30, 100)) plan.site_window = 1 + forger.below(20);
  if (forger.chance(15, 100)) make_ordinary(plan, forger);
  plan.idles = forger.chance(40, 100);
  if (forger.chance(50, 100)) plan.deletion_linger = seconds(forger.between(1, 30));
  if (forger.chance(15, 100)) plan.site_rate = forger.between(300, 1000);
  if (forger.chance(10, 100)) plan.receive_maximum = 2 + forger.below(4);
  if (forger.chance(25, 100)) make_thin(plan, forger);
  plan.flash = forger.chance(35, 100);
  plan.senders_wait = forger.chance(25, 100);
  return plan;
}

Plan draw_refill_plan(Prng& random, Prng& forger, WallMillis start) {
  Plan plan = draw_plan(random, forger);
  while (plan.ordinary) plan = draw_plan(random, forger);
  plan.safety = std::min(plan.safety, seconds(500));
  plan.idles = false;
  plan.keep_delivered = random.chance(1, 4) ? seconds(random.between(30, 300)) : agent::usual_keep_delivered;
  plan.copies_lost = random.chance(1, 2) ? 500 : 0;
  plan.put_back = seconds(random.between(5, 60));
  plan.rules.lost_batches_max = 200;
  if (random.chance(1, 3)) plan.short_of_space = seconds(random.between(60, 400));
  if (random.chance(2, 3)) keep_only_restores(plan);
  if (random.chance(1, 4)) {
    plan.first_restore = seconds(100);
    plan.deletions["doors"] = start + seconds(60);
  }
  return plan;
}

Plan with_origin_forms(Plan plan, std::uint64_t seed) {
  Prng random(seed + 1);
  if (random.chance(1, 2))
    plan.gateways_upgraded =
        random.chance(1, 4) ? never : Instant{} + milliseconds(random.between(0, to_millis(plan.safety)));
  plan.old_first_agent = random.chance(1, 4);
  return plan;
}

}  // namespace edgelog::sim::edge
