#include "edge-agent/upgrade/adapters/fetcher.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "common/base/log.h"
#include "common/enrol/signed.h"
#include "common/io/files.h"
#include "common/release/packing.h"
#include "common/text/strings.h"
#include "edge-agent/upgrade/adapters/download_file.h"
#include "edge-agent/upgrade/adapters/program.h"

namespace edgelog::upgrade {
namespace {

using fleet::UpgradeState;

constexpr Duration missing_pause = seconds(60);
constexpr std::int64_t percent_step = 10;
constexpr const char* no_room = "events needed its room on the disk";

// Code::closed: the download is not the one that was ordered, so fetching it again may help.
Status verify_and_unpack(const release::UnpackPaths& paths, const std::string& hash, const release::TreeDigest& files) {
  const auto found = TAKE(hash_of(paths.download));
  if (found != hash) return Error{Code::closed, "its download was damaged"};
  TRY(make_durable(paths.download));
  return release::unpack_to_folder(paths, files);
}

// Nothing is verified yet.
fleet::Version version_ordered_by(std::string_view signed_text) {
  const auto order = fleet::decode_upgrade_order(enrol::unverified_document(signed_text));
  const auto named = order ? fleet::decode_release(enrol::unverified_document(order->signed_release)) : std::nullopt;
  return named ? named->version : fleet::Version{};
}

}  // namespace

Fetcher::Fetcher(Site site, Ports ports)
    : site_(std::move(site)),
      ports_(std::move(ports)),
      folder_(site_.rehearsed ? Folder::spare_in(site_.data) : Folder(site_.data)),
      key_(site_.launch.key.empty() ? std::nullopt : enrol::Key::from_public_pem(site_.launch.key)),
      state_(folder_.state()),
      taken_(read_order(folder_.at("order"))) {
  if (taken_ && taken_->order.agent != site_.agent) taken_.reset();
  if (!taken_) return;
  received_ = fleet::short_hash(taken_->signed_text);
  const auto offer = folder_.offer();
  offered_ = offer && offer->serial == taken_->order.serial;
  length_ = length_of(folder_.at("download"));
  if (step() != Step::download || site_.launch.socket < 0) return;
  folder_.remove("unpacking");
  if (const Status valid = check_order(); !valid) refuse(valid.error().what);
}

// A process that ends does not wait for the thread: the next start removes what it has left.
Fetcher::~Fetcher() {
  if (unpacker_.joinable()) unpacker_.detach();
}

Fetcher::Step Fetcher::step() const {
  if (unpacking_.valid()) return Step::unpack;
  if (!taken_ || !taken_->refusal.empty()) return Step::idle;
  if (state_.serial < taken_->order.serial) return offered_ ? Step::offered : Step::download;
  return is_undecided(state_.phase) || is_switching(state_.phase) ? Step::offered : Step::idle;
}

std::string Fetcher::base() const {
  return taken_ && taken_->unfit_base == site_.launch.digest ? "" : site_.launch.digest;
}

bool Fetcher::probes() const {
  return !probed_ && step() == Step::offered && !offers() && is_trial_paused(state_.phase);
}

Result<fleet::UpgradeOrder> Fetcher::open_order(std::string_view signed_text) const {
  if (!key_ || !site_.authority) return Error{Code::invalid, "this site takes no upgrades"};
  const auto document = enrol::verified_document(*site_.authority, signed_text);
  if (!document) return Error{Code::invalid, "the key of this site's CA has not signed the order"};
  auto order = fleet::decode_upgrade_order(*document);
  if (!order) return Error{Code::invalid, "this version cannot read the order"};
  if (order->agent != site_.agent) return Error{Code::invalid, "the order is for another site"};
  if (order->serial <= std::max(state_.serial, taken_ ? taken_->order.serial : 0))
    return Error{Code::invalid, "this site has had a newer order"};
  return std::move(*order);
}

void Fetcher::trust(enrol::Key authority) {
  site_.authority = std::move(authority);
  if (!ignored_.empty()) received_.clear();
  ignored_.clear();
}

// U2. Nothing is downloaded before this.
Status Fetcher::check_order() {
  if (!key_) return Error{Code::invalid, "upgrades were switched off at the site"};
  if (!site_.launch.obstacle.empty()) return Error{Code::invalid, site_.launch.obstacle};
  const auto& signed_release = taken_->order.signed_release;
  auto opened = TAKE(open_release({&*key_, 1}, signed_release));
  if (!is_newer(opened.version, site_.version))
    return Error{Code::invalid,
                 fmt::format("it is not newer than version {}, which the site runs", site_.version.number)};
  if (const std::string& wanted = taken_->order.download.base; !wanted.empty() && wanted != base())
    return Error{Code::invalid, "its download is a difference to other files than the site has; repeat the command"};
  release_ = std::move(opened);
  return Ok{};
}

// The gateway repeats an order until the report names it, so one that comes at a bad moment is only passed over.
void Fetcher::order_came(std::string_view signed_text) {
  if (is_between_versions() || step() == Step::unpack || offers()) return;
  if (site_.rehearsed && version_ordered_by(signed_text) != *site_.rehearsed) return;
  received_ = fleet::short_hash(signed_text);
  ignored_.clear();
  if (taken_ && taken_->signed_text == signed_text) return;
  auto order = open_order(signed_text);
  if (!order) {
    ignored_ = order.error().what;
    LOG(warning, "ignored upgrade order {}: {}", received_, ignored_);
    return;
  }
  LOG(info, "upgrade order {} from {}: {} bytes to download", order->serial, order->author, order->download.bytes);
  take_offer_back();
  if (taken_ && taken_->order.download != order->download) folder_.remove("download");
  taken_ = TakenOrder{std::string(signed_text), std::move(*order), "", 0, taken_ ? taken_->unfit_base : ""};
  length_ = length_of(folder_.at("download"));
  pace_ = {};
  waits_.clear();
  Status valid = io::make_folder(folder_.path());  // It may have been deleted since the start.
  if (valid) valid = check_order();
  if (valid) valid = write_order(folder_.at("order"), *taken_);
  valid ? tend(events_wait_) : refuse(valid.error().what);
}

void Fetcher::tend(bool events_wait) {
  events_wait_ = events_wait;
  if (site_.launch.socket < 0) return;
  if (offers() || is_undecided(state_.phase) || is_switching(state_.phase)) state_ = folder_.state();
  const Step now = step();
  if (now == Step::unpack && unpacking_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
    return end_unpacking(unpacking_.get());
  if (now == Step::download) return tend_download();
  const auto is_short = [this] { return room_for({ports_.free_bytes()}) == Room::give_back; };
  if (now == Step::offered && !is_between_versions() && is_short()) {
    take_offer_back();
    return refuse(no_room);
  }
  // A download that was never tried stays while there is room, since the command may be repeated.
  if (now != Step::idle || length_ == 0 || (state_.serial < taken_->order.serial && !is_short())) return;
  folder_.remove("download");
  length_ = 0;
}

void Fetcher::tend_download() {
  const std::int64_t rest = taken_->order.download.bytes - length_;
  const std::int64_t of_rehearsal = site_.rehearsed ? 0 : taken_->order.download.bytes + release_.bytes;
  const Space space{ports_.free_bytes(), rest + release_.bytes + of_rehearsal};
  const Room room = room_for(space);
  const bool had_room = std::exchange(has_room_, room == Room::enough);
  if (has_room_ && !had_room) waits_.clear();
  if (!has_room_ && (had_room || waits_.empty()))
    waits_ = fmt::format("it needs {} MiB of free space in {}", ((space.wanted + spare_bytes) >> 20) + 1, site_.data);
  if (room == Room::give_back && length_ > 0) return restart_download(no_room);
  if (has_room_ && rest <= 0) begin_unpacking();
}

Instant Fetcher::ask(Instant now) {
  const bool downloads = step() == Step::download && has_room_ && length_ < taken_->order.download.bytes;
  if (!downloads && !probes()) return never;
  const std::int64_t position = downloads ? length_ : 0, end = downloads ? taken_->order.download.bytes : 1;
  if (now < pace_.due(events_wait_)) return pace_.due(events_wait_);
  DownloadPace asked = pace_;
  const std::int64_t length = std::min<std::int64_t>(asked.ask(now, events_wait_), end - position);
  const uplink::DownloadRequest request{fleet::short_hash(taken_->signed_text), position,
                                        static_cast<std::int32_t>(length)};
  if (!ports_.send(uplink::encode(request))) {
    pace_ = {};
    return never;
  }
  pace_ = asked;
  return pace_.due(events_wait_);
}

void Fetcher::part_came(Instant now, const uplink::DownloadPart& part) {
  const bool downloads = step() == Step::download && has_room_ && part.position == length_;
  if ((!downloads && !probes()) || part.order != fleet::short_hash(taken_->signed_text)) return;
  if (part.state == uplink::PartState::withdrawn) return withdrawn();
  if (part.state == uplink::PartState::missing) {
    waits_ = "the servers have lost its download; repeat the command";
    return pace_.rest_until(now + missing_pause);
  }
  probed_ = !downloads;
  if (probed_ || part.bytes.empty() || std::ssize(part.bytes) > taken_->order.download.bytes - length_) return;
  const Status written = append_to(folder_.at("download"), part.bytes);
  length_ = length_of(folder_.at("download"));
  if (!written) return restart_download(written.error().code == Code::full ? no_room : written.error().what);
  waits_.clear();
  pace_.answered(now);
  tend_download();
}

void Fetcher::withdrawn() {
  take_offer_back();
  if (taken_) refuse("the order was withdrawn");
}

void Fetcher::begin_unpacking() {
  folder_.remove("unpacking");
  const fleet::Download& download = taken_->order.download;
  const release::UnpackPaths paths{folder_.at("download"), download.base.empty() ? "" : site_.archive,
                                   folder_.at("unpacking")};
  std::packaged_task<Status()> job(
      std::bind_front(verify_and_unpack, paths, download.sha256, release::TreeDigest{release_.sha256, release_.bytes}));
  unpacking_ = job.get_future();
  unpacker_ = std::thread(std::move(job));
}

void Fetcher::end_unpacking(const Status& unpacked) {
  unpacker_.join();
  const Status offered = unpacked ? offer() : unpacked;
  folder_.remove("unpacking");
  if (offered) return;  // The rehearsal needs the download.
  if (offered.error().code == Code::closed) return restart_download(offered.error().what);
  folder_.remove("download");
  length_ = 0;
  if (unpacked || taken_->order.download.base.empty()) return refuse(offered.error().what);
  // The running files may be damaged, and the same difference would then fail each time.
  taken_->unfit_base = site_.launch.digest;
  refuse(offered.error().what + "; repeat the command, which then sends all files");
}

// Writing the offer also syncs the folder's new name.
Status Fetcher::offer() {
  const std::string name = name_of(release_.version);
  folder_.remove(name);
  if (std::rename(folder_.at("unpacking").c_str(), folder_.at(name).c_str()) != 0)
    return io::system_error("create", folder_.at(name));
  Offer made{taken_->order.serial, release_.version, taken_->order.signed_release, taken_->order.trial};
  made.former_folder = site_.archive;
  made.former_digest = base();
  ports_.describe_former(made);
  if (const Status written = io::replace_file(folder_.at("offer"), encode(made)); !written) {
    folder_.remove("offer");
    folder_.remove(name);
    return written.error();
  }
  offered_ = true;
  LOG(info, "version {} is unpacked, {}", release_.version.number,
      site_.rehearsed ? "which ends the rehearsal" : "and waits for its trial");
  return Ok{};
}

void Fetcher::take_offer_back() {
  const auto made = folder_.offer();
  folder_.remove("offer");
  if (made && is_newer(made->version, site_.version)) folder_.remove(name_of(made->version));
  offered_ = false;
}

void Fetcher::restart_download(const std::string& why) {
  folder_.remove("download");
  length_ = 0;
  if (++taken_->restarts > restarts_max)
    return refuse(fmt::format("{}; it was downloaded {} times", why, taken_->restarts));
  LOG(warning, "upgrade order {}: {}; downloading it again", taken_->order.serial, why);
  if (const Status written = write_order(folder_.at("order"), *taken_); !written) refuse(written.error().what);
}

// If this write is lost, the next start comes to the same end.
void Fetcher::refuse(const std::string& why) {
  LOG(warning, "upgrade order {} is refused: {}", taken_->order.serial, why);
  taken_->refusal = why;
  if (const Status written = write_order(folder_.at("order"), *taken_); !written)
    LOG(warning, "{}", written.error().what);
}

fleet::UpgradeStatus Fetcher::status() const {
  const bool on_trial = site_.launch.role == Role::trial;
  fleet::UpgradeStatus status{std::string(own_processor), key_ ? text::hex(key_->fingerprint()) : "",
                              site_.launch.obstacle};
  if (key_ && !site_.authority) status.obstacle = "it has no CA; enrol it, or set manage.ca_file";
  status.running = on_trial ? site_.launch.kept : site_.version;
  status.base = on_trial ? "" : base();
  status.received = received_;
  status.falls_back = site_.launch.falls_back;
  if (taken_) {
    status.serial = taken_->order.serial;
    status.version = version_ordered_by(taken_->signed_text).number;
    status.state = waits_.empty() ? UpgradeState::downloading : UpgradeState::waiting;
    status.reason = waits_;
    status.percent = offered_ ? 100 : 100 * length_ / taken_->order.download.bytes / percent_step * percent_step;
    if (state_.serial == status.serial) show_launcher(status);
  }
  if (const std::string& refusal = ignored_.empty() && taken_ ? taken_->refusal : ignored_; !refusal.empty()) {
    status.state = UpgradeState::refused;
    status.reason = refusal;
  }
  return status;
}

void Fetcher::show_launcher(fleet::UpgradeStatus& status) const {
  switch (state_.phase) {
    case Phase::applied: status.state = UpgradeState::applied; break;
    case Phase::refused: status.state = UpgradeState::refused; break;
    case Phase::reverted: status.state = UpgradeState::reverted; break;
    case Phase::postponed: status.state = UpgradeState::waiting; break;
    default: status.state = UpgradeState::trial;
  }
  status.reason =
      state_.phase == Phase::postponed ? "its trial is repeated later, because " + state_.reason : state_.reason;
  status.events = state_.events;
}

}  // namespace edgelog::upgrade
