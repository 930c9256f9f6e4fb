#include "edge-agent/manage/reporter.h"

#include <fmt/core.h>
#include <unistd.h>

#include <array>
#include <utility>

namespace edgelog::agent {
namespace {

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

}  // namespace

Reporter::Reporter(Driver& driver, std::string version, std::string site, std::string box, std::uint64_t seed)
    : driver_(driver), box_(std::move(box)) {
  report_.version = std::move(version);
  report_.site = std::move(site);
  report_.host = host_name();
  report_.flash = driver.on_flash();
  report_.run = fleet::short_hash(fmt::format("{}", seed));
  update();
}

void Reporter::observe(const Remarks& seen, bool connected) {
  health_.observe(driver_.now().now, seen, connected);
  const Remarks& told = health_.reported();
  if (!text_.empty() && told.problems == report_.problems && told.notes == report_.notes) return;
  report_.problems = told.problems;
  report_.notes = told.notes;
  update();
}

void Reporter::show_writes(std::int64_t bytes_per_day) {
  if (std::exchange(report_.written_bytes_per_day, bytes_per_day) != bytes_per_day) update();
}

void Reporter::show_coverage(const std::string& page) {
  if (std::exchange(report_.input_coverage, page) != page) update();
}

void Reporter::show_mappings(const std::map<std::string, std::string>& by_input) {
  if (std::exchange(report_.mappings, by_input) != by_input) update();
}

void Reporter::show(const OrdersShown& orders) {
  report_.managed = true;
  report_.running = orders.running;
  report_.last = orders.last;
  order_ = orders.received;
  update();
}

void Reporter::show(const fleet::UpgradeStatus& upgrade) {
  if (std::exchange(report_.upgrade, upgrade) != upgrade) update();
}

void Reporter::update() {
  if (health_.known()) text_ = fleet::encode(report_);
  driver_.set_stamp({report_.run, text_.empty() ? "" : fleet::short_hash(text_), order_, box_});
}

void Reporter::send() {
  if (!text_.empty()) driver_.publish_document({uplink::Document::report, text_});
}

}  // namespace edgelog::agent
