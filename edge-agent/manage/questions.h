#pragma once
// Answers an operator's questions about this site. A question changes nothing. Loop thread.
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "edge-agent/manage/orders.h"

namespace edgelog::agent {

class Questions {
 public:
  struct Sources {
    const AgentConfig& own;
    Orders& orders;
    const SiteInputs& inputs;
  };
  Questions(Sources sources, enrol::Key authority, std::string run);
  void trust(enrol::Key authority) { authority_ = std::move(authority); }

  // As JSON. Nothing unless the question is signed, for this run of this agent, and has not been answered before.
  std::optional<std::string> answer(std::string_view signed_text);

 private:
  bool is_first(std::int64_t number);
  fleet::Answer answer_to(const fleet::Question& question) const;
  fleet::Answer try_mapping(const fleet::Question& question) const;

  const Sources sources_;
  enrol::Key authority_;
  const std::string run_;
  std::set<std::int64_t> answered_;  // the greatest numbers; two operators' questions may pass each other
};

}  // namespace edgelog::agent
