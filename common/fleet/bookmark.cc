#include "common/fleet/bookmark.h"

#include <algorithm>

#include "common/base/bytes.h"
#include "common/json/builder.h"
#include "common/json/object.h"
#include "common/text/strings.h"

namespace edgelog::fleet {
namespace {

constexpr std::string_view bookmark_prefix = "bookmark/";

std::string log_place_json(const LogPlace& place) {
  std::vector<std::string> partitions;
  for (const LogPosition& one : place.partitions)
    partitions.push_back(
        json::Builder().integer("epoch", one.epoch.value()).integer("offset", one.offset.value()).json());
  return json::Builder().text("topic_id", topic_id_text(place.topic_id)).array("partitions", partitions).json();
}

LogPlace read_log_place(const json::Object& fields) {
  LogPlace place{read_topic_id(fields.text("topic_id")).value_or(Uuid{})};
  for (const json::Object& one : fields.objects("partitions"))
    place.partitions.push_back({LeaderEpoch{static_cast<std::int32_t>(one.integer("epoch"))},
                                Offset{std::max<std::int64_t>(one.integer("offset"), 0)}});
  return place;
}

}  // namespace

LogPosition LogPlace::in(const Uuid& topic, std::size_t partition) const {
  return topic == topic_id && partition < partitions.size() ? partitions[partition] : LogPosition{};
}

LogPlace earliest_of(LogPlace one, const LogPlace& other) {
  for (std::size_t i = 0; i < one.partitions.size(); ++i) {
    const LogPosition own = one.partitions[i], others = other.in(one.topic_id, i);
    one.partitions[i] = {std::min(own.epoch, others.epoch), std::min(own.offset, others.offset)};
  }
  return one;
}

std::string bookmark_key(std::string_view topic) { return std::string(bookmark_prefix).append(topic); }

std::optional<std::string> bookmarked_topic(std::string_view key) {
  if (!key.starts_with(bookmark_prefix)) return std::nullopt;
  return std::string(key.substr(bookmark_prefix.size()));
}

std::string encode(const Bookmark& bookmark) {
  return json::Builder()
      .integer("v", 1)
      .raw("commands", log_place_json(bookmark.commands))
      .raw("handovers", log_place_json(bookmark.handovers))
      .raw("outcomes", log_place_json(bookmark.outcomes))
      .json();
}

std::optional<Bookmark> decode_bookmark(std::string_view value) {
  const auto fields = json::Object::parse(value);
  if (!fields || fields->integer("v") != 1) return std::nullopt;
  return Bookmark{read_log_place(fields->object("commands")), read_log_place(fields->object("handovers")),
                  read_log_place(fields->object("outcomes"))};
}

std::string topic_id_text(const Uuid& id) { return text::hex(as_text(Bytes(id))); }

std::optional<Uuid> read_topic_id(std::string_view digits) {
  const std::string bytes = text::from_hex(digits).value_or("");
  Uuid id{};
  if (bytes.size() != id.size()) return std::nullopt;
  std::ranges::copy(as_bytes(bytes), id.begin());
  return id;
}

}  // namespace edgelog::fleet
