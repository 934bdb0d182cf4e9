#include "core/kv/quota/alarms.hpp"

namespace graftd::kv {

std::string_view name_of(AlarmType type) {
  return type == AlarmType::corrupt ? "CORRUPT" : "NOSPACE";
}

void Alarms::raise(const Alarm& alarm) {
  disarm(alarm);
  if (count(alarm.type) < per_type_max) {
    alarms_.push_back(alarm);
  }
}

void Alarms::disarm(const Alarm& alarm) {
  std::erase_if(alarms_, [&](const Alarm& active) { return active.has_id_of(alarm); });
}

void Alarms::clear_automatic() {
  std::erase_if(alarms_, [](const Alarm& alarm) { return alarm.is_automatic; });
}

void write_alarm(ByteWriter& out, const Alarm& alarm) {
  out.byte(static_cast<std::uint8_t>(alarm.type));
  out.varint(alarm.member_id);
}

Alarm read_alarm(ByteReader& in) {
  const auto type = static_cast<AlarmType>(in.byte());
  if (type != AlarmType::no_space && type != AlarmType::corrupt) {
    in.fail();
    return {};
  }
  return {.type = type, .member_id = in.varint()};
}

void write_alarms(ByteWriter& out, const Alarms& alarms) {
  out.varint(alarms.all().size());
  for (const Alarm& alarm : alarms.all()) {
    write_alarm(out, alarm);
    out.boolean(alarm.is_automatic);
  }
}

Alarms read_alarms(ByteReader& in) {
  Alarms alarms;
  const std::uint64_t count = in.list_size(3);
  for (std::uint64_t i = 0; i < count; ++i) {
    Alarm alarm = read_alarm(in);
    alarm.is_automatic = in.boolean();
    alarms.raise(alarm);
  }
  if (alarms.all().size() != count) {
    in.fail();
  }
  return alarms;
}

}  // namespace graftd::kv
