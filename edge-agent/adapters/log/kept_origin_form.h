#pragma once
// The form of edgelog.origin that a gateway last asked for. An empty file beside the log stands for text, so that a
// site which restarts during an outage goes on writing it. If that file cannot be made, the next gateway's list tells
// again. The log's writer thread owns it.
#include <filesystem>
#include <fstream>

#include "common/uplink/origin_form.h"

namespace edgelog::agent {

class KeptOriginForm {
 public:
  explicit KeptOriginForm(std::filesystem::path mark) : mark_(std::move(mark)) {
    if (std::error_code ignored; std::filesystem::exists(mark_, ignored)) form_ = uplink::OriginForm::text;
  }

  uplink::OriginForm get() const { return form_; }

  void set(uplink::OriginForm form) {
    if (form == form_) return;
    form_ = form;
    if (std::error_code ignored; form == uplink::OriginForm::binary)
      std::filesystem::remove(mark_, ignored);
    else
      std::ofstream(mark_).close();
  }

 private:
  std::filesystem::path mark_;
  uplink::OriginForm form_ = uplink::OriginForm::binary;
};

}  // namespace edgelog::agent
