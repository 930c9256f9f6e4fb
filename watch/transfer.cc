#include "watch/transfer.h"

#include <fmt/core.h>
#include <sys/socket.h>

#include "common/io/loop.h"
#include "common/text/numbers.h"
#include "common/text/utf8.h"
#include "ops/model/format.h"

namespace edgelog::ops::watch {
namespace {
constexpr long mail_answer_seconds = 600;
}  // namespace

Transfer::Transfer(const std::string& url, const std::string& ca_file, Duration timeout) : timeout_(timeout) {
  reset({.url = url, .user_agent = "edgelog-watch", .ca_file = ca_file});
  // libcurl's own timeout cannot change during a transfer.
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(to_millis(timeout_)));
  set(CURLOPT_SERVER_RESPONSE_TIMEOUT, 2 * mail_answer_seconds);
  set(CURLOPT_XFERINFODATA, this);
  set(CURLOPT_XFERINFOFUNCTION, check_deadline);
  set(CURLOPT_NOPROGRESS, 0L);
  set(CURLOPT_WRITEDATA, &answer_);
  set(CURLOPT_WRITEFUNCTION, keep_answer);
  set(CURLOPT_HEADERDATA, &refusal_);
  set(CURLOPT_HEADERFUNCTION, keep_refusal);
}

void Transfer::await_slow_answer() {
  timeout_ = seconds(mail_answer_seconds);
  began_ = io::boottime_now();
}

int Transfer::check_deadline(void* transfer, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  const auto& self = *static_cast<const Transfer*>(transfer);
  return io::boottime_now() >= self.began_ + self.timeout_ ? 1 : 0;
}

bool Transfer::was_too_slow() const {
  curl_off_t connected_after_us = 0;
  curl_easy_getinfo(get(), CURLINFO_CONNECT_TIME_T, &connected_after_us);
  return connected_after_us > 0 && (code_ == CURLE_OPERATION_TIMEDOUT || code_ == CURLE_ABORTED_BY_CALLBACK);
}

// Otherwise libcurl waits once more, for the answer to QUIT.
void Transfer::hang_up() {
  curl_socket_t socket = CURL_SOCKET_BAD;
  if (curl_easy_getinfo(get(), CURLINFO_ACTIVESOCKET, &socket) == CURLE_OK && socket != CURL_SOCKET_BAD)
    ::shutdown(socket, SHUT_RD);
}

// libcurl reads a date too, but takes each number for seconds, and newer versions cut it at six hours of them.
std::int64_t Transfer::asked_pause_ms(std::int64_t unit_ms) {
  curl_header* header = nullptr;
  if (curl_easy_header(get(), "Retry-After", 0, CURLH_HEADER, -1, &header) != CURLHE_OK) return 0;
  if (const auto number = text::to_number<std::uint32_t>(header->value)) return unit_ms * *number;
  curl_off_t pause_s = 0;
  curl_easy_getinfo(get(), CURLINFO_RETRY_AFTER, &pause_s);
  return 1000 * std::clamp<std::int64_t>(pause_s, 0, INT32_MAX);
}

std::optional<Refusal> Transfer::perform(std::int64_t retry_unit_ms) {
  began_ = io::boottime_now();
  code_ = curl_easy_perform(get());
  hang_up();
  if (code_ == CURLE_OK) {
    // A connector of Teams answers with status 200 even if Teams has refused the message.
    constexpr std::string_view relayed = "Microsoft Teams endpoint returned HTTP error ";
    const std::size_t at = answer_.find(relayed);
    if (status() / 100 == 2 && at == std::string::npos) return std::nullopt;
    const int real_status =
        at == std::string::npos ? status() : text::number_in<int>(answer_.substr(at + relayed.size()));
    return Refusal{fmt::format("it answered with status {}{}", status(), quoted_answer()),
                   cause_of_http_status(real_status), asked_pause_ms(retry_unit_ms)};
  }
  std::string why =
      code_ == CURLE_ABORTED_BY_CALLBACK ? "timed out after " + duration_text(to_millis(timeout_)) : describe(code_);
  if (!refusal_.text.empty()) why += fmt::format(" (\"{}\")", printable(refusal_.text));
  if (code_ == CURLE_PEER_FAILED_VERIFICATION) why += "; for a private CA, set ca_file";
  if (code_ == CURLE_SSL_CONNECT_ERROR) why += "; a mail server on port 25 or 587 needs smtp://";
  if (code_ == CURLE_USE_SSL_FAILED) why += "; a password or token is sent only over TLS";
  // A server may refuse a large body and close the connection while that is still being sent.
  return Refusal{why, status() == 413 ? Refusal::Cause::content : Refusal::Cause::other};
}

std::size_t Transfer::keep_answer(char* data, std::size_t, std::size_t size, void* answer) {
  constexpr std::size_t bytes_max = 2000;
  auto& kept = *static_cast<std::string*>(answer);
  kept.append(data, std::min(size, bytes_max - kept.size()));
  return size;
}

std::string Transfer::quoted_answer() const {
  constexpr std::size_t bytes_max = 300, secret_bytes_min = 8;
  std::string answer(text::trim(answer_));
  std::ranges::replace_if(answer, [](char c) { return c == '\n' || c == '\r'; }, ' ');
  for (std::string_view rest = secret_; !rest.empty();) {
    const std::string_view word = rest.substr(0, rest.find_first_of("/?&= "));
    rest.remove_prefix(std::min(rest.size(), word.size() + 1));
    for (std::size_t at = 0; word.size() >= secret_bytes_min && (at = answer.find(word)) != std::string::npos;)
      answer.replace(at, word.size(), "...");
  }
  return answer.empty() ? "" : fmt::format(" ({})", printable(answer.substr(0, bytes_max)));
}

// A mail server explains itself in lines that begin with a code of 400 or more. A dash after it announces another.
std::size_t Transfer::keep_refusal(char* data, std::size_t, std::size_t size, void* refusal) {
  constexpr std::size_t bytes_max = 300;
  std::string_view line(data, std::min(size, bytes_max));
  line = line.substr(0, line.find_first_of("\r\n"));
  if (line.size() <= 4 || (line[0] != '4' && line[0] != '5') || (line[3] != ' ' && line[3] != '-')) return size;
  auto& [text, goes_on] = *static_cast<MailRefusal*>(refusal);
  text =
      fmt::format("{} {}", goes_on ? std::string_view(text) : line.substr(0, 3), line.substr(4)).substr(0, bytes_max);
  goes_on = line[3] == '-';
  return size;
}

}  // namespace edgelog::ops::watch
