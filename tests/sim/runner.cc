#include "tests/sim/runner.h"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <random>
#include <ranges>
#include <sstream>

#include "common/base/log.h"

namespace edgelog::sim {

extern const char commit[];  // from which this was built; written by the build

namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t tail_lines = 400;
constexpr std::size_t listed_seeds_max = 50;
// From so many seeds on, each kind of fault and check must have happened. The rarest happen once in some hundred seeds,
// and a random draw must not miss them by chance.
constexpr std::uint64_t every_kind_from = 500, every_kind_drawn_from = 5'000;

Trace* dying_trace = nullptr;

// An ASSERT aborts: what led there is worth more than a clean end.
void on_abort(int) {
  if (dying_trace != nullptr) {
    const std::string tail = dying_trace->tail();
    std::fwrite(tail.data(), 1, tail.size(), stdout);
    std::fflush(stdout);
  }
  signal(SIGABRT, SIG_DFL);
}

struct Totals {
  std::uint64_t seeds = 0;
  std::int64_t simulated_ms = 0;
  std::vector<std::uint64_t> faults, checks;
  std::vector<std::uint64_t> failed_seeds;
  bool first_is_endless = false;
};

struct Worker {
  pid_t pid = -1;
  int out = -1;
  std::uint64_t next = 0;  // seed that it works on
  std::uint64_t last = 0, step = 1;
  SteadyClock::time_point until;
  std::chrono::milliseconds seed_time_max{};
  std::string pending;
};

// SIGPROF then ends the process. Unlike the wall clock, processor time does not depend on the machine's other work.
void limit_processor_time(std::chrono::milliseconds time) {
  itimerval timer{};
  timer.it_value.tv_sec = static_cast<time_t>(time.count() / 1000);
  timer.it_value.tv_usec = static_cast<suseconds_t>(time.count() % 1000 * 1000);
  setitimer(ITIMER_PROF, &timer, nullptr);
}

pid_t fork_or_exit() {
  std::fflush(stdout);
  const pid_t pid = fork();
  if (pid >= 0) return pid;
  std::perror("edgelog-sim: cannot start a process");
  _exit(1);
}

void print_replay_command(const Kind& kind, std::uint64_t seed) {
  fmt::print("again with: edgelog-sim {} --seed {} --trace   (commit {})\n", kind.name, seed, commit);
}

void work(const Kind& kind, const Worker& worker, int out) {
  // What thousands of seeds log about their injected faults would bury the failures. The first of those runs again.
  log::start("edgelog-sim", log::Level::error);
  if (std::freopen("/dev/null", "w", stderr) == nullptr) _exit(3);
  for (std::uint64_t seed = worker.next; seed <= worker.last && SteadyClock::now() < worker.until;
       seed += worker.step) {
    limit_processor_time(worker.seed_time_max);
    Trace trace(0);
    const SeedResult result = kind.run(seed, trace);
    std::string line = fmt::format("{} {} {}", seed, result.failure.empty() ? 1 : 0, to_millis(result.simulated));
    for (const auto n : result.faults) line += fmt::format(" {}", n);
    for (const auto n : result.checks) line += fmt::format(" {}", n);
    std::string why = result.failure;
    std::replace(why.begin(), why.end(), '\n', ' ');
    line += '\t' + why + '\n';
    for (std::size_t at = 0; at < line.size();) {
      const auto n = write(out, line.data() + at, line.size() - at);
      if (n <= 0) _exit(3);
      at += static_cast<std::size_t>(n);
    }
  }
  _exit(0);
}

void start(const Kind& kind, Worker& worker) {
  int ends[2];
  if (pipe(ends) != 0) std::abort();
  worker.pid = fork_or_exit();
  if (worker.pid == 0) {
    close(ends[0]);
    work(kind, worker, ends[1]);
  }
  close(ends[1]);
  worker.out = ends[0];
  worker.pending.clear();
}

void note_failure(Totals& totals, std::uint64_t seed, const std::string& how) {
  totals.failed_seeds.push_back(seed);
  fmt::print("seed {} {}\n", seed, how);
  std::fflush(stdout);
}

void note_line(const std::string& line, Worker& worker, Totals& totals) {
  std::istringstream in(line);
  std::uint64_t seed = 0, n = 0;
  int held = 0;
  std::int64_t ms = 0;
  in >> seed >> held >> ms;
  ++totals.seeds;
  totals.simulated_ms += ms;
  for (auto& total : totals.faults) total += (in >> n) ? n : 0;
  for (auto& total : totals.checks) total += (in >> n) ? n : 0;
  if (held == 0) note_failure(totals, seed, "FAILED: " + line.substr(line.find('\t') + 1));
  worker.next = seed + worker.step;
}

void note_death(const Worker& worker, int status, Totals& totals) {
  const bool is_endless = WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF;
  std::string cause = fmt::format("exit code {}", WEXITSTATUS(status));
  if (WIFSIGNALED(status)) cause = strsignal(WTERMSIG(status));
  if (is_endless) cause = fmt::format("no end after {} ms of processor time", worker.seed_time_max.count());
  if (totals.failed_seeds.empty()) totals.first_is_endless = is_endless;
  ++totals.seeds;
  note_failure(totals, worker.next, fmt::format("DIED ({})", cause));
}

// False: the worker has ended and has nothing more to do.
bool read_from(const Kind& kind, Worker& worker, Totals& totals) {
  char buffer[65536];
  const auto n = read(worker.out, buffer, sizeof buffer);
  if (n > 0) {
    worker.pending.append(buffer, static_cast<std::size_t>(n));
    for (auto end = worker.pending.find('\n'); end != std::string::npos; end = worker.pending.find('\n')) {
      note_line(worker.pending.substr(0, end), worker, totals);
      worker.pending.erase(0, end + 1);
    }
    return true;
  }
  close(worker.out);
  int status = 0;
  waitpid(worker.pid, &status, 0);
  const bool ran_out_of_time = status == 0 && SteadyClock::now() >= worker.until;
  if (worker.next > worker.last || ran_out_of_time) return false;
  note_death(worker, status, totals);
  worker.next += worker.step;
  if (worker.next > worker.last) return false;
  start(kind, worker);
  return true;
}

int report(const Kind& kind, const Totals& totals, double seconds_taken, bool needs_every_kind) {
  const double hours = static_cast<double>(totals.simulated_ms) / 3.6e6;
  fmt::print("{} seeds of {}, {} failed; {:.1f} simulated hours in {:.1f} s: {:.2f} simulated hours per second\n",
             totals.seeds, kind.name, totals.failed_seeds.size(), hours, seconds_taken,
             hours / std::max(seconds_taken, 1e-3));
  bool zero = false;
  const auto table = [&](const char* what, const std::vector<std::string>& names,
                         const std::vector<std::uint64_t>& counts) {
    fmt::print("{}:\n", what);
    for (std::size_t i = 0; i < names.size(); ++i) {
      zero |= counts[i] == 0;
      fmt::print("  {:<34} {}{}\n", names[i], counts[i], counts[i] == 0 ? "   <-- never" : "");
    }
  };
  table("faults injected", kind.fault_names, totals.faults);
  table("checks evaluated", kind.check_names, totals.checks);
  if (zero && needs_every_kind) fmt::print("a kind that stays at zero proves nothing: FAILED\n");
  return !totals.failed_seeds.empty() || (zero && needs_every_kind) ? 1 : 0;
}

// The seed runs in a child, so that its crash cannot replace our exit code. The gate records no failure for a signal.
void trace_in_child(const Kind& kind, std::uint64_t seed, std::chrono::milliseconds seed_time_max) {
  const pid_t child = fork_or_exit();
  if (child == 0) {
    limit_processor_time(seed_time_max);
    const int code = run_seed(kind, seed, false);
    std::fflush(stdout);
    _exit(code);
  }
  waitpid(child, nullptr, 0);
}

// The seeds come last, because often only the end of a log is kept.
void show_failures(const Kind& kind, const Totals& totals, std::chrono::milliseconds seed_time_max) {
  const std::vector<std::uint64_t>& seeds = totals.failed_seeds;
  if (seeds.empty()) return;
  if (!totals.first_is_endless) trace_in_child(kind, seeds.front(), seed_time_max);
  fmt::print("failed seeds of {}:", kind.name);
  for (const std::uint64_t seed : seeds | std::views::take(listed_seeds_max)) fmt::print(" {}", seed);
  if (seeds.size() > listed_seeds_max) fmt::print(" and {} more", seeds.size() - listed_seeds_max);
  fmt::print("\n");
  print_replay_command(kind, seeds.front());
}

int run_until(const Kind& kind, Range range, SteadyClock::time_point until, unsigned jobs,
              std::chrono::milliseconds seed_time_max) {
  const auto began = SteadyClock::now();
  const auto elapsed = [&] { return std::chrono::duration<double>(SteadyClock::now() - began).count(); };
  const bool is_drawn = until != SteadyClock::time_point::max();
  const std::string of_all = is_drawn ? "" : fmt::format(" of {}", range.to - range.from + 1);
  Totals totals;
  totals.faults.resize(kind.fault_names.size());
  totals.checks.resize(kind.check_names.size());
  std::vector<Worker> workers(jobs);
  for (unsigned i = 0; i < jobs; ++i) {
    workers[i].next = range.from + i;
    workers[i].last = range.to;
    workers[i].step = jobs;
    workers[i].until = until;
    workers[i].seed_time_max = seed_time_max;
    if (workers[i].next <= workers[i].last) start(kind, workers[i]);
  }
  std::erase_if(workers, [](const Worker& w) { return w.pid < 0; });
  double said = 0;
  while (!workers.empty()) {
    std::vector<pollfd> polled;
    for (const Worker& w : workers) polled.push_back({w.out, POLLIN, 0});
    poll(polled.data(), polled.size(), 1000);
    std::vector<Worker> left;
    for (std::size_t i = 0; i < workers.size(); ++i) {
      if (polled[i].revents == 0 || read_from(kind, workers[i], totals)) left.push_back(std::move(workers[i]));
    }
    workers = std::move(left);
    if (elapsed() - said < 5) continue;
    said = elapsed();
    fmt::print("  {}{} seeds, {} failed, {:.0f} s\n", totals.seeds, of_all, totals.failed_seeds.size(), said);
    std::fflush(stdout);
  }
  const int code =
      report(kind, totals, elapsed(), totals.seeds >= (is_drawn ? every_kind_drawn_from : every_kind_from));
  show_failures(kind, totals, seed_time_max);
  return code;
}

}  // namespace

int run_range(const Kind& kind, Range range, unsigned jobs, std::chrono::milliseconds seed_time_max) {
  return run_until(kind, range, SteadyClock::time_point::max(), jobs, seed_time_max);
}

int run_new_seeds(const Kind& kind, std::chrono::seconds time, unsigned jobs) {
  constexpr std::uint64_t first_min = 1'000'000'000, first_max = 999'999'999'999;
  std::random_device entropy;
  const std::uint64_t first = std::uniform_int_distribution(first_min, first_max)(entropy);
  fmt::print("new seeds of {} begin at {} (commit {}), and run for {} s\n", kind.name, first, commit, time.count());
  return run_until(kind, {first, first + first_max}, SteadyClock::now() + time, jobs, default_seed_time_max);
}

int run_seed(const Kind& kind, std::uint64_t seed, bool trace) {
  Trace story(trace ? 0 : tail_lines, trace ? stdout : nullptr);
  // A crash would take the buffered end of the trace with it, and an endless seed would never show it.
  if (trace) std::setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);
  dying_trace = &story;
  signal(SIGABRT, on_abort);
  const SeedResult result = kind.run(seed, story);
  signal(SIGABRT, SIG_DFL);
  dying_trace = nullptr;
  if (result.failure.empty()) {
    fmt::print("seed {} of {} holds: {} simulated seconds, trace {:016x}\n", seed, kind.name,
               to_millis(result.simulated) / 1000, story.hash());
    return 0;
  }
  fmt::print("{}FAILED: {}\n", story.tail(), result.failure);
  print_replay_command(kind, seed);
  return 1;
}

int run_twice(const Kind& kind, std::uint64_t seed) {
  Trace first(1), second(1);
  const SeedResult a = kind.run(seed, first), b = kind.run(seed, second);
  if (first.hash() == second.hash() && a.failure == b.failure && a.faults == b.faults && a.checks == b.checks) return 0;
  fmt::print("seed {} of {} gave two different traces\n", seed, kind.name);
  return 1;
}

}  // namespace edgelog::sim
