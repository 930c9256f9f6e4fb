#include "connect/worker/status_page.h"

#include <fmt/format.h>

#include "common/json/builder.h"
#include "common/json/writer.h"
#include "connect/core/sheet.h"

namespace edgelog::connect {
namespace {

constexpr std::string_view head =
    R"(<!doctype html><html lang="en"><meta charset="utf-8"><meta http-equiv="refresh" content="2">
<title>edgelog-connect</title><style>
body{font:15px system-ui,sans-serif;margin:2rem;color:#1b2733;background:#fff}
table{border-collapse:collapse}th,td{text-align:left;padding:.45rem .9rem;border-bottom:1px solid #d8dee4;vertical-align:top}
td.n{text-align:right;font-variant-numeric:tabular-nums}.running{color:#116329}.standby,.starting{color:#57606a}
.waiting{color:#9a6700}.stopped{color:#a40e26}td.why{max-width:40rem}
</style><h1>edgelog-connect</h1><table><tr><th>Connector<th>From<th>To<th>State<th>Since (UTC)<th>Records<th>Waiting in the log
<th>Misfits<th>Dead letters<th>WAL held back<th>Reason</tr>
)";

}  // namespace

std::string status_html(const Connectors& connectors) {
  std::string out(head);
  for (const auto& connector : connectors) {
    const worker::JobStatus status = connector->status();
    const Report& report = connector->report();
    out += fmt::format(
        "<tr><td>{}<td>{}<td>{}<td class=\"{}\">{}<td>{}<td class=\"n\">{}<td class=\"n\">{}<td class=\"n\">{}<td "
        "class=\"n\">{}<td class=\"n\">{}<td class=\"why\">{}</tr>\n",
        http::escape_html(connector->name()), http::escape_html(connector->from()), http::escape_html(connector->to()),
        status.state, status.state,
        status.since.value() == 0 ? "" : write_time(status.since.value(), false).substr(0, 19), report.records.value(),
        report.lag.value(), report.misfits.value(), report.dead_letters.value(),
        report.retained_wal.value() == 0 ? "" : fmt::format("{} MiB", report.retained_wal.value() >> 20),
        http::escape_html(status.reason));
  }
  return out + "</table><p><a href=\"/status\">JSON</a> · <a href=\"/metrics\">metrics</a></p></html>\n";
}

std::string status_json(const Connectors& connectors, const std::vector<StoppedConnector>& stopped,
                        const std::string& worker) {
  std::string out = "{\"connectors\":[";
  for (const auto& connector : connectors) {
    const worker::JobStatus status = connector->status();
    const Report& report = connector->report();
    const auto text = [&](const char* name, std::string_view value) {
      out += fmt::format("\"{}\":", name);
      json::append_string(out, value);
      out += ',';
    };
    out += out.back() == '}' ? ",{" : "{";
    text("name", connector->name());
    text("kind", connector->kind());
    text("from", connector->from());
    text("to", connector->to());
    if (connector->keeps_imports) out += R"("keeps_imports":true,)";
    text("state", status.state);
    text("reason", status.reason);
    out += fmt::format(
        "\"since_ms\":{},\"records\":{},\"lag\":{},\"misfits\":{},\"dead_letters\":{},\"missing\":{},\"retained_wal_"
        "bytes\":{}}}",
        status.since.value(), report.records.value(), report.lag.value(), report.misfits.value(),
        report.dead_letters.value(), report.missing.value(), report.retained_wal.value());
  }
  for (const auto& [kind, name, reason] : stopped) {
    if (out.back() == '}') out += ',';
    out += json::Builder().text("name", name).text("kind", kind).text("state", "stopped").text("reason", reason).json();
  }
  return out + "],\"worker\":" + json::quoted(worker) + "}\n";
}

}  // namespace edgelog::connect
