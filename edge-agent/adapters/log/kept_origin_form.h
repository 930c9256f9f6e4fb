#pragma once
// The form of edgelog.origin that a gateway last asked for. An empty file beside the log says that the site has written
// text. It goes on with that if it restarts during an outage, and no older gateway may look for its batches
// (common/uplink/text_look.h). So it writes no text until that file is made. The log's writer thread owns it.
#include <filesystem>
#include <fstream>

#include "common/uplink/origin_form.h"

namespace edgelog::agent {

class KeptOriginForm {
 public:
  explicit KeptOriginForm(std::filesystem::path mark) : mark_(std::move(mark)) {
    std::error_code ignored;
    has_written_text_ = std::filesystem::exists(mark_, ignored);
  }

  uplink::OriginForm get() const { return has_written_text_ ? asked_ : uplink::OriginForm::binary; }
  bool has_written_text() const { return has_written_text_; }

  void set(uplink::OriginForm form) {
    asked_ = form;
    if (form == uplink::OriginForm::text && !has_written_text_) has_written_text_ = std::ofstream(mark_).is_open();
  }

 private:
  std::filesystem::path mark_;
  uplink::OriginForm asked_ = uplink::OriginForm::text;
  bool has_written_text_ = false;
};

}  // namespace edgelog::agent
