#include "edge-agent/manage/changed_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/log.h"
#include "common/io/files.h"
#include "common/text/strings.h"
#include "edge-agent/upgrade/adapters/folder.h"
#include "edge-agent/upgrade/adapters/order_file.h"

namespace edgelog::agent {
namespace {

constexpr std::string_view changed_keys_page = "docs/install/upgrade.md";

std::set<std::string> retired_settings_of(const std::vector<InputConfig>& inputs) {
  std::set<std::string> settings;
  for (const InputConfig& input : inputs)
    if (!input.mapping.retired.text.empty()) settings.insert(input.mapping.retired.text);
  return settings;
}

// A report has room for few words, so this names one input, and counts the others.
std::string sentence_on_keys(const std::vector<InputConfig>& inputs, const std::set<std::string>& settings,
                             std::string_view gives) {
  const auto is_changed = [&](const InputConfig& input) { return settings.contains(input.mapping.retired.text); };
  const auto first = std::ranges::find_if(inputs, is_changed);
  if (first == inputs.end()) return {};
  const auto others = std::ranges::count_if(inputs, is_changed) - 1;
  return fmt::format(
      "input {}{}: {} {} other keys or fields than up to version 0.9. Check the totals and alarm rules that name "
      "them, then write {} ({})",
      first->name, others > 0 ? fmt::format(" (and {} more)", others) : "", first->mapping.retired.text, gives,
      first->mapping.retired.instead, changed_keys_page);
}

// A launcher reports only an exit code, but the former agent reports what the order's file says.
void refuse_upgrade_order(const std::string& data, const std::string& why) {
  const std::string path = upgrade::Folder(data).at("order");
  auto taken = upgrade::read_order(path);
  if (!taken) return;
  taken->refusal = why;
  if (const Status written = upgrade::write_order(path, *taken); !written) LOG(warning, "{}", written.error().what);
}

}  // namespace

Status ChangedKeys::start(const std::string& data, const std::vector<InputConfig>& inputs,
                          const upgrade::Launch& launch) {
  path_ = data + "/changed-keys";
  const bool on_trial = launch.role == upgrade::Role::trial;
  const auto saved = io::read_file(path_);
  // A site that has gone back to 0.9 still has the file.
  const bool follows_old_version = on_trial ? upgrade::is_newer({std::string(plain_names_version)}, launch.kept)
                                            : !saved && io::file_exists(data + "/agent.db");
  if (follows_old_version)
    settings_ = retired_settings_of(inputs);
  else if (saved)
    for (std::string_view rest = *saved; !rest.empty();) settings_.emplace(text::take_until(rest, '\n'));
  if (on_trial && follows_old_version && !settings_.empty()) {
    const std::string why = sentence_on_keys(inputs, settings_, "would give");
    refuse_upgrade_order(data, why);
    return Error{Code::invalid, why};
  }
  if (!saved && !on_trial) save();
  update(inputs);
  if (!problem_.empty()) LOG(warning, "{}", problem_);
  return Ok{};
}

void ChangedKeys::add_old_bundle(const fleet::Bundle& bundle, const std::vector<InputConfig>& inputs) {
  const auto wishes = fleet::read_bundle(bundle, bundle.name);
  if (!wishes) return;
  for (const fleet::BundleInput& wish : wishes->inputs) {
    const auto input = std::ranges::find(inputs, wish.name, &InputConfig::name);
    if (!wish.mapping || input == inputs.end() || input->mapping.retired.text.empty()) continue;
    if (settings_.insert(input->mapping.retired.text).second) save();
  }
}

void ChangedKeys::update(const std::vector<InputConfig>& inputs) {
  if (settings_.empty()) return;
  const std::set<std::string> present = retired_settings_of(inputs);
  if (std::erase_if(settings_, [&](const std::string& one) { return !present.contains(one); }) > 0) save();
  problem_ = sentence_on_keys(inputs, settings_, "gives");
}

// A full disk must not keep the agent from starting. The next start then checks all settings again.
void ChangedKeys::save() const {
  const Status saved = io::replace_file(path_, fmt::format("{}", fmt::join(settings_, "\n")));
  if (!saved) LOG(warning, "{}", saved.error().what);
}

}  // namespace edgelog::agent
