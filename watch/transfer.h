#pragma once
// One request to a webhook or one mail, with the reason if it fails. One thread.
#include <optional>

#include "common/base/time.h"
#include "common/curl/handle.h"
#include "watch/alerts/retries.h"

namespace edgelog::ops::watch {

class Transfer : public curl::Handle {
 public:
  static constexpr Duration usual_timeout = seconds(20);

  Transfer(const std::string& url, const std::string& ca_file, Duration timeout = usual_timeout);

  // Call it once a mail server has the whole mail. The server then has ten minutes to answer (RFC 5321, 4.5.3.2.6).
  void await_slow_answer();
  // Waits for at most `timeout` otherwise. Returns nothing if the other side has taken it.
  std::optional<Refusal> perform(std::int64_t retry_unit_ms = 1000);

  // The other side took the connection, but did not finish in time.
  bool was_too_slow() const;
  bool login_failed() const { return code_ == CURLE_LOGIN_DENIED; }
  // What a mail server has said against it; empty: nothing.
  const std::string& mail_refusal() const { return refusal_.text; }
  // The path of a webhook is its secret, and error pages tend to repeat it.
  void hide(std::string secret) { secret_ = std::move(secret); }

 private:
  struct MailRefusal {
    std::string text;
    bool goes_on = false;  // in the next line
  };
  static int check_deadline(void* transfer, curl_off_t, curl_off_t, curl_off_t, curl_off_t);
  void hang_up();
  static std::size_t keep_answer(char* data, std::size_t, std::size_t size, void* answer);
  static std::size_t keep_refusal(char* data, std::size_t, std::size_t size, void* refusal);
  std::int64_t asked_pause_ms(std::int64_t unit_ms);
  std::string quoted_answer() const;

  MailRefusal refusal_;
  std::string answer_, secret_;
  CURLcode code_ = CURLE_OK;
  Duration timeout_;
  Instant began_{};
};

}  // namespace edgelog::ops::watch
