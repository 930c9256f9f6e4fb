#pragma once
// A new mapping on trial, with the former one behind it. Whatever the new one fails on, the former one translates, so
// a trial loses nothing. The first such message ends the trial, and so does one of which only the former
// mapping makes a needed field. Both read the same message, so it does not matter when a device sends which field.
// Driver's thread.
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "edge-agent/mapping/translator.h"

namespace edgelog::agent {

struct TrialResult {
  std::uint64_t mapped = 0;  // deliveries of which the new mapping made events
  std::string refusal;       // the first delivery that neither mapping could use
  std::string failure;       // the first that only the former one could
};

class MappingTrial {
 public:
  // Why the events of a delivery cannot be stored; empty: they can.
  using Objection = std::function<std::string_view(std::span<const Translated>)>;

  // `translator` changes to `tried` at once. `filters`: what the input will subscribe to afterwards; empty: all.
  MappingTrial(Translator& translator, std::shared_ptr<const Mapping> tried, std::vector<std::string> filters,
               Objection objection = {});

  // From now on no message ends the trial. The former mapping still translates what the new one fails on.
  void allow_loss() { allows_loss_ = true; }

  // As Translator::translate().
  std::span<Translated> translate(std::string_view topic, std::span<const Payload> payloads, bool retained,
                                  WallMillis now);
  // The translator keeps the new mapping, or has the former one again. The other one still takes the topics that this
  // one has no rule for: some messages of its subscriptions are on their way.
  void end(bool keep);
  // Whether the former mapping would make events of this topic. A proxy delivers only what is wanted.
  bool other_wants(std::string_view topic) const;
  const TrialResult& result() const { return result_; }

 private:
  using Run = std::function<std::span<Translated>()>;

  std::span<Translated> accept(std::span<Translated> tried, std::string_view topic, const Run& run);
  void swap();
  bool compares_fields();
  void fail(std::string why);
  bool is_subscribed(std::string_view topic) const;

  Translator& translator_;
  std::shared_ptr<const Mapping> other_;  // the one that the translator does not have
  const std::vector<std::string> filters_;
  const Objection objection_;
  bool on_trial_ = true, allows_loss_ = false;
  std::size_t comparisons_ = 0;
  TrialResult result_;
};

}  // namespace edgelog::agent
