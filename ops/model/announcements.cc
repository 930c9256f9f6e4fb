#include "ops/model/announcements.h"

#include <fmt/core.h>

#include "common/json/builder.h"

namespace edgelog::ops {
namespace {

constexpr std::size_t announced_workers_max = 1000, declared_services_max = 1000, worker_name_bytes_max = 100;
constexpr std::size_t processes_of_name_max = 8;
constexpr std::string_view service_key_prefix = "group/";
constexpr const char* job_lists[] = {"connectors", "queries"};

// The name appears in commands that people paste, and a space would end it in a line about a silent worker.
bool is_plain_worker_name(std::string_view name, std::string_view punctuation) {
  return std::ranges::all_of(name, [&](char c) {
    const bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    return is_alphanumeric || punctuation.find(c) != std::string_view::npos;
  });
}

bool is_worker_key(std::string_view key) {
  return (key.starts_with("connect/") || key.starts_with("streams/")) && key.size() <= 256 &&
         is_plain_worker_name(key, "._-/:");
}

std::string announced_job(const Object& job) {
  json::Builder out;
  for (const char* name : {"name", "kind", "state", "since_ms", "inputs", "tables", "window", "output", "lag",
                           "records", "results", "late", "dead_letters", "fields", "keeps_imports"})
    if (job.has(name)) out.raw(name, job.value(name).raw);
  for (const char* name : {"from", "to"})
    if (job.has(name)) out.text(name, url_without_secrets(job.text(name, 64 << 10)));
  return out.text("reason", job.text("reason", 1024)).json();
}

}  // namespace

Status check_worker_name(std::string_view name) {
  if (name.size() <= worker_name_bytes_max && is_plain_worker_name(name, "._-")) return Ok{};
  return Error{Code::invalid,
               fmt::format("announce: expected a name of at most {} letters, digits and ._- such as the machine's, "
                           "got \"{}\"",
                           worker_name_bytes_max, name)};
}

std::string url_without_secrets(std::string_view url) {
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == std::string_view::npos) return std::string(url);
  const std::size_t host = scheme_end + 3;
  std::string plain(url.substr(0, url.find_first_of("?#", host)));
  // What looks like a host and a port may be a user and the beginning of a password that has a slash.
  const std::size_t slash = plain.find('/', host);
  const bool has_colon = plain.find(':', host) < slash;
  if (const std::size_t at = plain.rfind('@', has_colon ? plain.size() : slash); at != std::string::npos && at >= host)
    plain.erase(host, at + 1 - host);
  return plain;
}

std::string encode_announcement(const Worker& self, std::string_view status) {
  json::Reader reader;
  const Object told = Object::parse(reader, status);
  json::Builder out;
  out.integer("v", 1).text("host", self.host).integer("port", self.port);
  out.boolean("watched", self.watched).boolean("stopped", self.stopped).text("process", self.process);
  if (told.has("pipeline")) out.raw("pipeline", told.value("pipeline").raw);
  for (const char* list : job_lists) {
    std::vector<std::string> jobs;
    for (const json::Value& job : told.array(list, worker_jobs_max)) jobs.push_back(announced_job({reader, job.raw}));
    if (told.has(list)) out.array(list, jobs);
  }
  return out.json();
}

std::string states_of_jobs(std::string_view status) {
  json::Reader reader;
  const Object told = Object::parse(reader, status);
  const Worker worker = parse_worker(reader, told, "");
  std::string states(told.value("pipeline").raw);
  for (const auto* jobs : {&worker.connectors, &worker.queries})
    for (const Job& job : *jobs) states += fmt::format("{} {} {}\n", job.name, job.state, job.reason.empty());
  return states;
}

std::string service_key(const std::string& group) { return std::string(service_key_prefix) + group; }

std::string encode_outputs(const std::vector<std::string>& topics) {
  std::vector<std::string> quoted;
  for (const std::string& topic : topics) quoted.push_back(json::quoted(topic));
  return json::Builder().integer("v", 1).array("writes", quoted).json();
}

void Announcements::add(const EventView& record) {
  const std::string key(record.key());
  const Object told = Object::parse(reader_, record.value());
  if (is_worker_key(key)) return add_worker(key, told, record.time_ms);
  if (!key.starts_with(service_key_prefix)) return;
  const std::string group = key.substr(service_key_prefix.size());
  outputs_.erase(group);
  if (outputs_.size() >= declared_services_max || !told.has("writes")) return;
  std::vector<std::string>& topics = outputs_[group];
  for (const json::Value& topic : told.array("writes", service_outputs_max))
    if (!topic.text.empty()) topics.emplace_back(topic.text.substr(0, 256));
}

void Announcements::clear() {
  heard_.clear();
  outputs_.clear();
}

// After a restart, the former process is never heard again. One that speaks after a later one has a twin.
Announcements::Heard& Announcements::move_to_end(Processes& processes, const Worker& worker) {
  const auto known = std::ranges::find(processes, worker.process, [](const Heard& one) { return one.worker.process; });
  if (known == processes.end()) {
    if (processes.size() == processes_of_name_max)
      processes.erase(std::ranges::min_element(processes, {}, &Heard::was_twin));
    return processes.emplace_back();
  }
  if (known + 1 != processes.end() && !worker.stopped)
    for (auto each = known; each != processes.end(); ++each) each->was_twin = true;
  std::rotate(known, known + 1, processes.end());
  return processes.back();
}

void Announcements::add_worker(const std::string& name, const Object& told, std::int64_t at_ms) {
  if (told.count("v") < 1) {
    heard_.erase(name);
    return;
  }
  if (!heard_.contains(name) && !make_room()) return;
  Worker worker = parse_worker(reader_, told, name);
  worker.name = name;
  worker.host = told.text("host");
  worker.port = told.count("port");
  worker.heard_ms = at_ms;
  worker.watched = told.is_true("watched");
  worker.stopped = told.is_true("stopped");
  worker.process = told.text("process", 32);
  Heard& heard = move_to_end(heard_[name], worker);
  for (const auto jobs : {&Worker::connectors, &Worker::queries})
    for (Job& job : worker.*jobs) {
      job.watched = worker.watched;
      job.announced = true;
      add_job_rate(job, heard.worker.*jobs, at_ms - heard.worker.heard_ms);
    }
  heard = {std::move(worker), at_ms, heard.was_twin};
}

// Each killed trial leaves a record. The oldest gives way, so that they cannot crowd out a watched worker.
bool Announcements::make_room() {
  if (heard_.size() < announced_workers_max) return true;
  const auto oldest = std::ranges::min_element(heard_, {}, [](const auto& entry) {
    return std::pair(entry.second.back().worker.watched, entry.second.back().worker.heard_ms);
  });
  if (oldest->second.back().worker.watched) return false;
  heard_.erase(oldest);
  return true;
}

// A worker that was silent before the outage stays so, or its alert would end and begin again.
void Announcements::note_read(std::int64_t now_ms) {
  if (std::exchange(had_outage_, false))
    for (auto& [name, processes] : heard_)
      for (Heard& heard : processes)
        if (read_ms_ - heard.silent_from_ms <= worker_silent_after_ms) heard.silent_from_ms = now_ms;
  read_ms_ = now_ms;
}

// A former twin stays until it is forgotten, so that its death raises an alert like any other worker's.
void Announcements::add_shown(const Processes& processes, std::vector<Worker>& workers) const {
  const auto is_fresh = [this](const Heard& heard) {
    return read_ms_ - heard.worker.heard_ms <= announcement_fresh_ms;
  };
  const auto is_live_twin = [&](const Heard& heard) {
    return heard.was_twin && is_fresh(heard) && !heard.worker.stopped;
  };
  const bool clashes = std::ranges::count_if(processes, is_live_twin) > 1;
  for (const Heard& heard : processes) {
    if ((!heard.was_twin && &heard != &processes.back()) || (!heard.worker.watched && !is_fresh(heard))) continue;
    Worker& worker = workers.emplace_back(heard.worker);
    worker.has_twin = clashes && is_live_twin(heard);
    if (worker.stopped || read_ms_ - heard.silent_from_ms > worker_silent_after_ms) worker.state = WorkerState::silent;
  }
}

std::vector<Worker> Announcements::workers() const {
  std::vector<Worker> workers;
  for (const auto& [name, processes] : heard_) add_shown(processes, workers);
  return workers;
}

const Worker* Announcements::find(const std::string& name) const {
  const auto found = heard_.find(name);
  if (found == heard_.end()) return nullptr;
  const auto twin = std::ranges::find(found->second, true, &Heard::was_twin);
  return twin == found->second.end() ? &found->second.back().worker : &twin->worker;
}

}  // namespace edgelog::ops
