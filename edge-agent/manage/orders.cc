#include "edge-agent/manage/orders.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/enrol/signed.h"
#include "common/io/files.h"
#include "common/json/object.h"
#include "edge-agent/manage/replay.h"
#include "edge-agent/manage/shown_settings.h"

namespace edgelog::agent {
namespace {

// A new subscriber needs a moment to connect, and a new topic to be created.
constexpr Duration problem_timeout = seconds(15);
constexpr Duration tend_step_max = seconds(5);  // a machine that has slept has tried nothing meanwhile
constexpr Duration topics_save_period = seconds(10);
constexpr const char* topics_file = "topics";

Error refusal_of_loss(const std::string& loss) {
  return {Code::invalid, loss + "; correct the mapping, give it an `ignore` rule, or pass --allow-loss"};
}

OrderBook::Files order_files(const std::string& folder) {
  return {[folder](const std::string& name) { return io::read_file(folder + "/" + name); },
          [folder](const std::string& name, std::string_view text) -> Status {
            TRY(io::make_folder(folder));
            return io::replace_file(folder + "/" + name, text);
          }};
}

const StreamSettings& settings_in(const Plan& plan, const std::string& topic, const StreamSettings& defaults) {
  const auto found = plan.streams.find(topic);
  return found == plan.streams.end() ? defaults : found->second;
}

}  // namespace

Orders::Orders(const AgentConfig& own, enrol::Key authority)
    : own_(own),
      authority_(std::move(authority)),
      book_(order_files(own.data + "/orders"), own.id),
      running_(own_plan(own)) {
  std::string why = book_.damage();
  if (const auto& good = book_.good()) {
    if (auto plan = make_plan(own_, {}, good->order.bundle))
      running_ = std::move(*plan);
    else
      why = plan.error().what;
  }
  if (!why.empty()) {
    problem_ = "the site runs its own file, since its last good order no longer loads: " + why;
    LOG(warning, "{}", problem_);
  }
  if (const auto text = order_files(own.data + "/orders").read(topics_file)) stored_ = StoredTopics::decode(*text);
  if (const auto& last = book_.last()) received_ = fleet::short_hash(last->signed_text);
  if (const fleet::Order* order = good()) LOG(info, "running bundle {} of order {}", order->bundle.name, order->serial);
}

void Orders::start(Ports ports) {
  ports_.emplace(ports);
  if (book_.is_open()) begin();
  report();
}

bool Orders::runs_old_order() const {
  if (good() == nullptr) return false;
  const auto fields = json::Object::parse(enrol::unverified_document(book_.good()->signed_text));
  return fields && !fields->is_true("plain_names");
}

void Orders::trust(enrol::Key authority) {
  authority_ = std::move(authority);
  if (std::exchange(ignored_, {}).empty()) return;
  received_.clear();
  report();
}

Result<fleet::Order> Orders::open_order(std::string_view signed_text) const {
  const auto document = enrol::verified_document(authority_, signed_text);
  if (!document) return Error{Code::invalid, "the key of this site's CA has not signed it"};
  auto order = fleet::decode_order(*document);
  if (!order) return Error{Code::invalid, "this version cannot read it"};
  if (order->agent != own_.id) return Error{Code::invalid, "it is for another site"};
  if (!book_.is_new(*order)) return Error{Code::invalid, "this site has had a newer one"};
  return std::move(*order);
}

void Orders::receive(std::string_view signed_text) {
  const std::string hash = fleet::short_hash(signed_text);
  if (std::exchange(received_, hash) == hash) return;
  ignored_.clear();
  if (auto order = open_order(signed_text)) {
    if (trial_) revert("a newer order came");
    LOG(info, "order {} from {}: bundle {}", order->serial, order->author, order->bundle.name);
    book_.receive(std::string(signed_text), std::move(*order));
    begin();
  } else if (!book_.is_last(signed_text)) {
    ignored_ = fmt::format("ignored order {}: {}", hash, order.error().what);
    LOG(warning, "{}", ignored_);
  } else if (enrol::verified_document(authority_, signed_text)) {
    book_.replace_signature(signed_text);
  }
  report();
}

void Orders::remember_topics() {
  ports_->inputs.take_new_topics([this](const std::string& input, const std::string& topic) {
    topics_unsaved_ = stored_.add(input, topic) || topics_unsaved_;
  });
  const Instant now = ports_->driver.now().now;
  if (!topics_unsaved_ || now < topics_save_due_) return;
  topics_save_due_ = now + topics_save_period;
  topics_unsaved_ = !order_files(own_.data + "/orders").replace(topics_file, stored_.encode());
}

std::string Orders::dropped_topics(const Plan& next) {
  remember_topics();
  std::vector<std::string> streams;
  for (const StreamStatus& stream : ports_->driver.core().status())
    if (stream.state.newest.value() > 0) streams.push_back(stream.state.topic);
  const std::vector<std::string> dropped = stored_.dropped(running_, next, streams);
  return dropped.empty() ? "" : "it stops reading " + topic_list_text(dropped);
}

Result<Orders::Checked> Orders::check(const fleet::Bundle& bundle, bool allow_loss) {
  auto plan = TAKE(make_plan(own_, running_, bundle));
  Checked checked{std::move(plan)};
  checked.loss = dropped_topics(checked.plan);
  for (const InputConfig& input : checked.plan.inputs) {
    const Intake* const intake = ports_->inputs.intake(input.name);
    if (intake == nullptr) continue;
    const TrialResult result =
        replay(*intake, input.mapping, input.kind->subscribes ? filters_of(input) : std::vector<std::string>{},
               ports_->driver.now().wall);
    if (checked.loss.empty() && !result.failure.empty())
      checked.loss = fmt::format("input {}: {}", input.name, result.failure);
    checked.replayed[input.name] = result.mapped;
  }
  if (!checked.loss.empty() && !allow_loss) return refusal_of_loss(checked.loss);
  return checked;
}

// The attempt is on disk before the bundle is even read.
void Orders::begin() {
  const fleet::Order& order = book_.last()->order;
  const bool again = book_.last()->attempts > 0;
  const Status counted = book_.attempt();
  auto checked = counted ? check(order.bundle, order.allow_loss) : Result<Checked>(counted.error());
  if (!checked) {
    LOG(warning, "order {} is {}: {}", order.serial, again ? "given up" : "refused", checked.error().what);
    return book_.fail(again ? fleet::OrderState::reverted : fleet::OrderState::refused, checked.error().what);
  }
  LOG(info, "order {} is on trial for {}{}", order.serial, config::write_duration(order.trial), again ? ", again" : "");
  trial_ = Trial{std::move(*checked), order.trial, ports_->driver.now().now};
  trial_->old_problems = problems_;
  // After a start it is not known which inputs had a problem before.
  if (again)
    for (const InputConfig& input : running_.inputs) trial_->old_problems.insert("input " + input.name);
  ports_->inputs.begin_trial(trial_->checked.plan.inputs);
  if (order.allow_loss) ports_->inputs.allow_loss();
}

std::string Orders::new_problem(const std::vector<fleet::Remark>& problems, bool connected, Instant now) {
  const auto before = std::exchange(trial_->new_problems, {});
  for (const auto& [subject, text] : problems) {
    const bool of_inputs =
        subject.starts_with("input ") || (subject.starts_with("mapping ") && !book_.last()->order.allow_loss);
    const bool of_order = of_inputs || (connected && subject.starts_with("stream "));
    if (!of_order || trial_->old_problems.contains(subject)) continue;
    const Instant since = before.contains(subject) ? before.at(subject) : now;
    trial_->new_problems[subject] = since;
    if (now - since >= problem_timeout) return fmt::format("{}: {}", subject, text);
  }
  return {};
}

std::string Orders::backlog_in_the_way() const {
  for (const StreamStatus& stream : ports_->driver.core().status()) {
    const StreamSettings& now = settings_in(running_, stream.state.topic, own_.core.defaults);
    const StreamSettings& next = settings_in(trial_->checked.plan, stream.state.topic, own_.core.defaults);
    const bool tighter = next.bytes_max < now.bytes_max;
    const bool waited = stream.state.oldest_ms >= 0 &&
                        ports_->driver.now().wall.value() - stream.state.oldest_ms > to_millis(next.age_max) / 2;
    if ((tighter && stream.state.bytes > next.bytes_max / 2) || (next.age_max < now.age_max && waited))
      return fmt::format("stream {} must first send its backlog", stream.state.topic);
  }
  return {};
}

void Orders::tend(const std::vector<fleet::Remark>& problems, bool connected) {
  problems_.clear();
  for (const fleet::Remark& problem : problems) problems_.insert(problem.subject);
  remember_topics();
  if (!trial_) return;
  const Instant now = ports_->driver.now().now;
  const Duration passed = std::min(now - std::exchange(trial_->tended, now), tend_step_max);
  if (connected) trial_->left = Duration{std::max<std::int64_t>(trial_->left.value() - passed.value(), 0)};
  const TrialResult result = ports_->inputs.trial_result();
  const std::string failure =
      result.failure.empty() ? new_problem(problems, connected, now) : refusal_of_loss(result.failure).what;
  if (!failure.empty())
    revert(failure);
  else if (connected && trial_->left == Duration{0} && trial_->new_problems.empty())
    finish(result);
  else
    return;
  report();
}

void Orders::finish(const TrialResult& result) {
  const bool allow_loss = book_.last()->order.allow_loss;
  if (!result.refusal.empty() && !allow_loss) return revert(refusal_of_loss(result.refusal).what);
  // An input that the bundle removes may have had its first message during the trial.
  if (std::string loss = dropped_topics(trial_->checked.plan); !loss.empty()) trial_->checked.loss = std::move(loss);
  if (!trial_->checked.loss.empty() && !allow_loss) return revert(refusal_of_loss(trial_->checked.loss).what);
  trial_->waits = backlog_in_the_way();
  if (!trial_->waits.empty()) return;
  MessagesByInput mapped = trial_->checked.replayed;
  for (const InputConfig& input : trial_->checked.plan.inputs)
    if (const Intake* const intake = ports_->inputs.intake(input.name))
      mapped[input.name] += intake->trial_result().mapped;
  const auto messages = static_cast<std::int64_t>(testing_messages(running_, trial_->checked.plan, mapped));
  if (const Status stored = book_.succeed(messages, trial_->checked.loss); !stored) return revert(stored.error().what);
  LOG(info, "order {} is applied, after {} messages", book_.last()->order.serial, messages);
  running_ = std::move(trial_->checked.plan);
  stored_.keep_read_by(running_);
  topics_unsaved_ = true;
  trial_.reset();
  problem_.clear();
  ports_->inputs.end_trial(true);
  ports_->driver.set_streams(running_.streams);
}

void Orders::revert(const std::string& reason) {
  LOG(warning, "order {} is reverted: {}", book_.last()->order.serial, reason);
  ports_->inputs.end_trial(false);
  book_.fail(fleet::OrderState::reverted, reason);
  trial_.reset();
}

void Orders::report() {
  OrdersShown shown{{}, {}, received_};
  if (good() != nullptr) shown.running = book_.good()->status();
  if (book_.last()) shown.last = book_.last()->status();
  if (trial_ && !trial_->waits.empty()) {
    shown.last.state = fleet::OrderState::waiting;
    shown.last.reason = trial_->waits;
  }
  shown.running.reason.clear();
  shown.last.reason = without_secrets(std::move(shown.last.reason), own_);
  ports_->reporter.show(shown);
}

}  // namespace edgelog::agent
