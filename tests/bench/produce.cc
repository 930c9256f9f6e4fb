#include "tests/bench/produce.h"

#include <librdkafka/rdkafka.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <ctime>
#include <thread>
#include <vector>

namespace edgelog::bench {
namespace {

constexpr std::size_t at_once = 1000;  // messages of one call
constexpr int flush_timeout_ms = 60'000;

struct Delivered {
  std::int64_t records = 0, failed = 0;
  std::vector<std::int64_t> ages;  // in nanoseconds, of records that tell when they were due
};

std::int64_t monotonic_nanoseconds() {
  timespec t{};
  clock_gettime(CLOCK_MONOTONIC, &t);
  return static_cast<std::int64_t>(t.tv_sec) * 1'000'000'000 + t.tv_nsec;
}

void count(rd_kafka_t*, const rd_kafka_message_t* message, void* opaque) {
  auto& delivered = *static_cast<Delivered*>(opaque);
  if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR && delivered.failed++ == 0)
    std::fprintf(stderr, "produce: %s\n", rd_kafka_err2str(message->err));
  ++delivered.records;
  if (message->_private != nullptr)
    delivered.ages.push_back(monotonic_nanoseconds() - reinterpret_cast<std::intptr_t>(message->_private));
}

bool set(rd_kafka_conf_t* conf, const std::string& name, const std::string& value) {
  char error[512];
  if (rd_kafka_conf_set(conf, name.c_str(), value.c_str(), error, sizeof error) == RD_KAFKA_CONF_OK) return true;
  std::fprintf(stderr, "produce: %s\n", error);
  return false;
}

rd_kafka_t* open(const ProduceLoad& load, Delivered& delivered) {
  rd_kafka_conf_t* const conf = rd_kafka_conf_new();
  rd_kafka_conf_set_opaque(conf, &delivered);
  rd_kafka_conf_set_dr_msg_cb(conf, count);
  bool fine = set(conf, "bootstrap.servers", load.brokers) && set(conf, "acks", "all") && set(conf, "linger.ms", "5") &&
              set(conf, "queue.buffering.max.kbytes", "262144");
  for (std::size_t at = 0; fine && at < load.settings.size();) {
    const std::size_t end = std::min(load.settings.find(',', at), load.settings.size());
    const std::string pair = load.settings.substr(at, end - at);
    const std::size_t equals = std::min(pair.find('='), pair.size());
    fine = set(conf, pair.substr(0, equals), pair.substr(std::min(equals + 1, pair.size())));
    at = end + 1;
  }
  char error[512] = "wrong settings";
  rd_kafka_t* const made = fine ? rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error) : nullptr;
  if (made == nullptr) std::fprintf(stderr, "produce: %s\n", error);
  return made;
}

rd_kafka_message_t record(std::vector<char>& payload) {
  rd_kafka_message_t out{};
  out.payload = payload.data();  // stays ours: it is neither copied nor freed
  out.len = payload.size();
  return out;
}

void send_all(rd_kafka_t* producer, rd_kafka_topic_t* topic, std::vector<char>& payload, std::int64_t count) {
  std::vector<rd_kafka_message_t> messages(at_once);
  for (std::int64_t sent = 0; sent < count;) {
    const auto wanted = static_cast<int>(std::min<std::int64_t>(at_once, count - sent));
    std::fill(messages.begin(), messages.end(), record(payload));
    const int taken = rd_kafka_produce_batch(topic, RD_KAFKA_PARTITION_UA, 0, messages.data(), wanted);
    sent += taken;
    rd_kafka_poll(producer, taken < wanted ? 1 : 0);  // its queue is full: deliveries make room
  }
}

// What is due comes once a millisecond, whatever is still on its way. A record's age counts from when it was due.
void send_steadily(rd_kafka_t* producer, rd_kafka_topic_t* topic, std::vector<char>& payload, const ProduceLoad& load) {
  const std::int64_t began = monotonic_nanoseconds();
  std::jthread deliveries([producer](const std::stop_token& stop) {
    while (!stop.stop_requested()) rd_kafka_poll(producer, 10);
  });
  for (std::int64_t sent = 0, tick = 0; sent < load.count; ++tick) {
    const std::int64_t due = began + tick * 1'000'000;
    const timespec at{due / 1'000'000'000, due % 1'000'000'000};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &at, nullptr);
    const std::int64_t until = std::min(load.count, (tick + 1) * load.rate / 1000);
    for (; sent < until; ++sent)
      rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, 0, payload.data(), payload.size(), nullptr, 0,
                       reinterpret_cast<void*>(due));  // NOLINT(performance-no-int-to-ptr): it is only handed back
  }
}

double age_ms(std::vector<std::int64_t>& ages, double part) {
  if (ages.empty()) return 0;
  const auto at = ages.begin() + static_cast<std::ptrdiff_t>(part * static_cast<double>(ages.size() - 1));
  std::nth_element(ages.begin(), at, ages.end());
  return static_cast<double>(*at) / 1e6;
}

// The slowest fifth in steps of a thousandth, from which the p99 of several runs together follows.
void print_tail(std::vector<std::int64_t>& ages) {
  std::printf(", \"tail_ms\": [");
  for (int step = 1; step <= 200; ++step) std::printf("%s%.2f", step == 1 ? "" : ",", age_ms(ages, 1 - step / 1000.0));
  std::printf("]");
}

}  // namespace

int produce(const ProduceLoad& load) {
  Delivered delivered;
  rd_kafka_t* const producer = open(load, delivered);
  if (producer == nullptr) return 1;
  rd_kafka_topic_t* const topic = rd_kafka_topic_new(producer, load.topic.c_str(), nullptr);
  std::vector<char> payload(load.record_bytes);
  for (std::size_t i = 0; i < payload.size(); ++i) payload[i] = static_cast<char>('a' + i * 7 % 26);
  const std::int64_t began = monotonic_nanoseconds();
  load.rate > 0 ? send_steadily(producer, topic, payload, load) : send_all(producer, topic, payload, load.count);
  const bool flushed = rd_kafka_flush(producer, flush_timeout_ms) == RD_KAFKA_RESP_ERR_NO_ERROR;
  const double took = static_cast<double>(monotonic_nanoseconds() - began) / 1e9;
  rd_kafka_topic_destroy(topic);
  rd_kafka_destroy(producer);
  const auto bytes = static_cast<double>(load.count) * static_cast<double>(load.record_bytes);
  std::printf("{\"records\": %" PRId64 ", \"failed\": %" PRId64 ", \"seconds\": %.3f, \"mb_per_s\": %.1f",
              delivered.records, delivered.failed, took, bytes / took / 1e6);
  if (load.rate > 0)
    std::printf(", \"p50_ms\": %.2f, \"p99_ms\": %.2f, \"max_ms\": %.2f", age_ms(delivered.ages, 0.5),
                age_ms(delivered.ages, 0.99), age_ms(delivered.ages, 1));
  if (load.rate > 0) print_tail(delivered.ages);
  std::printf("}\n");
  return flushed && delivered.failed == 0 && delivered.records == load.count ? 0 : 1;
}

}  // namespace edgelog::bench
