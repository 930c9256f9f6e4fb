#include "connect/sink/influx_reply.h"

#include "common/json/object.h"

namespace edgelog::connect {

// InfluxDB 1 explains itself in the member "error", InfluxDB 2 in "message", and VictoriaMetrics in plain text.
// InfluxDB 3 has the reason in "data", which describes one line or is a list of such objects.
std::string complaint_in(const Webhook::Reply& reply) {
  const auto body = json::Object::parse(reply.body);
  if (!body || (!body->has("error") && !body->has("message")))
    return reply.body.starts_with('<') || reply.body.empty() ? reply.reason
                                                             : reply.body.substr(0, reply.body.find('\n'));
  const std::string summary(body->value(body->has("error") ? "error" : "message").text);
  const std::vector<json::Object> lines = body->objects("data");
  const std::string reason = (lines.empty() ? body->object("data") : lines.front()).text("error_message");
  return reason.empty() ? summary : summary + ": " + reason;
}

// The same codes answer a wrong URL, for which no record may be given up.
bool blames_points(int status, std::string_view complaint) {
  const auto says = [&](std::string_view words) { return complaint.find(words) != std::string_view::npos; };
  if (status == 413) return true;
  // The operator can raise these limits.
  if (says("max-series") || says("max-values") || says("would exceed")) return false;
  return (status == 400 || status == 422) &&
         (says("partial write") || says("unable to parse") || says("type conflict") || says("parsing failed") ||
          says("line protocol parsing error") || says("failed to parse line protocol"));
}

std::string_view remedy_for_status(int status) {
  if (status == 401 || status == 403) return "; put \"Authorization: Token ...\" into headers_file";
  if (status == 404) return "; create the database or bucket, or correct url";
  return status < 400 ? "; expected 204, so url should end in /write?db=NAME or /api/v2/write?org=ORG&bucket=NAME" : "";
}

}  // namespace edgelog::connect
