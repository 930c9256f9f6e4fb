#include "cli/import/file/names.h"

#include <algorithm>

#include "common/text/strings.h"
#include "common/text/utf8.h"

namespace edgelog::ops::importing {
namespace {

// Each list has a space before and after every word.
constexpr std::string_view time_words =
    " time timestamp datetime date ts epoch changed updated at when utc zeit zeitstempel uhrzeit datum tijd heure "
    "horodatage fecha hora start yyyymmdd ";
constexpr std::string_view device_names =
    " entity_id statistic_id entity device_id deviceid device device_name devicename sensor_id sensorid sensor "
    "sensor_name meter_id meterid meter meter_name door_name door door_id terminal terminal_id reader reader_id "
    "meter_number meter_no meternummer zählernummer zählpunkt mpan mprn cups ean ean_code "
    "attendance_check_point dev_eui point gerät zähler tür key room raum location name ";
constexpr std::string_view quantity_words =
    " value state temperature temp temperatur humidity hum rh co2 light lux illuminance pressure occupancy battery "
    "voltage current power energy count setpoint ";
constexpr std::string_view identifier_words =
    " id no nr num number code pin uid serial card cardno cardid badge rfid user userid person employee phone name "
    "karte kartennummer ausweis ";
constexpr std::string_view text_fields =
    " state unit fault via event action trigger result method direction reader reason mode running medium firmware "
    "dev_eui gateway payload_base64 ";
constexpr std::string_view boolean_fields =
    " online hub open occupied smoke gas carbon_monoxide heat_alarm water_leak tamper duress age_unknown momentary "
    "test heating battery_low simulated ";
constexpr std::string_view number_fields = " value count power_factor link_quality port frame spreading_factor ";
constexpr std::string_view unit_words = " c percent hpa ppm lux w va var v a hz wh m3 m3h dbm db ";

std::size_t rank_in(std::string_view list, std::string_view word) {
  const std::size_t at = list.find(std::string(1, ' ').append(word).append(1, ' '));
  return at == list.npos ? 0 : list.size() - at;
}

bool has_word_of(std::string_view list, std::string_view column) {
  return std::ranges::any_of(text::split(plain_name(column), '_'),
                             [list](const auto& word) { return rank_in(list, word) > 0; });
}

}  // namespace

std::string plain_name(std::string_view column) {
  std::string name;
  const std::string lower = text::lower_case(column);
  for (std::string_view rest(lower.data(), text::valid_utf8(lower)); !rest.empty();) {
    char32_t c = text::take_character(rest);
    if (c >= U'À' && c <= U'Þ') c += 0x20;
    if (c == U'²' || c == U'³') c = c - U'²' + U'2';
    if ((c >= U'a' && c <= U'z') || (c >= U'0' && c <= U'9') || c >= U'ß')
      text::append_utf8(name, c);
    else if (!name.empty() && !name.ends_with('_'))
      name += '_';
    if (c == U'%') name += "percent";
  }
  if (name.ends_with('_')) name.pop_back();
  return name;
}

bool is_time_name(std::string_view column) { return has_word_of(time_words, column); }

bool is_one_of(std::string_view names, std::string_view column) { return rank_in(names, plain_name(column)) > 0; }

bool is_duration_name(std::string_view column) {
  return has_word_of(" duration dauer duur durée runtime uptime elapsed total hours ", column);
}

bool is_bookkeeping_name(std::string_view column) {
  constexpr std::string_view words =
      " revision revised created creation updated modified uploaded upload imported import exported export inserted "
      "received loaded processed generated published synced ";
  return has_word_of(words, column) || plain_name(column).starts_with("last_");
}

bool is_utc_name(std::string_view column) {
  return has_word_of(" utc ", column) && column.find_first_of("123456789") == column.npos;
}

std::size_t device_rank(std::string_view column) { return rank_in(device_names, plain_name(column)); }

bool is_quantity_name(std::string_view column) {
  const std::vector<std::string> words = text::split(plain_name(column), '_');
  return !words.empty() && rank_in(quantity_words, words[0]) > 0 &&
         (words.size() == 1 || (words.size() == 2 && rank_in(unit_words, words[1]) > 0));
}

bool is_climate_name(std::string_view column) {
  const auto belongs = [](const std::string& word) {
    return rank_in(" temperature temp humidity relative celsius fahrenheit c f percent ", word) > 0;
  };
  return has_word_of(" temperature temp humidity ", column) &&
         std::ranges::all_of(text::split(plain_name(column), '_'), belongs);
}

bool is_remark_name(std::string_view column) {
  return is_one_of(" note notes comment comments remark remarks bemerkung opmerking ", column);
}

bool is_secret_name(std::string_view column) {
  const std::string name = plain_name(column);
  return name.find("passwor") != name.npos || name == "pin_code" || has_word_of(" passwd pwd secret token ", column);
}

FieldType type_of_field(std::string_view field) {
  const std::string name = plain_name(field), last = name.substr(name.rfind('_') + 1);
  if (rank_in(boolean_fields, name) > 0) return FieldType::boolean;
  if (rank_in(number_fields, name) > 0 || (last != name && rank_in(unit_words, last) > 0)) return FieldType::number;
  return rank_in(text_fields, name) > 0 || rank_in(identifier_words, last) > 0 ? FieldType::text : FieldType::any;
}

}  // namespace edgelog::ops::importing
