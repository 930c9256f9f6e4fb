#pragma once
// The Uplink port over MQTT v5: the agent's connection to one of the cloud's servers, with its will. Loop thread.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/mqtt/io/mqtt_client.h"
#include "edge-agent/adapters/return_turn.h"
#include "edge-agent/adapters/server_link.h"
#include "edge-agent/agent/driver.h"
#include "edge-agent/agent/packet_guess.h"
#include "edge-agent/agent/server_watch.h"

namespace edgelog::agent {

class MqttUplink : public Uplink {
 public:
  // `options`: login and TLS; ids and will are set here.
  MqttUplink(io::Loop& loop, io::MqttOptions options, std::vector<ServerName> servers, const std::string& agent);
  // The driver outlives this object or its last call.
  void start(Driver& driver);
  // From the next connection on. False: call it again later.
  bool use_servers(std::vector<ServerName> servers);

  bool connected() const override;
  std::int32_t payload_bytes_max() const override { return payload_bytes_max_; }
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, std::optional<std::int32_t> partition,
                                bool retain) override;
  Result<std::uint64_t> announce(const std::string& topic, Bytes payload, const uplink::Properties& properties,
                                 bool retain) override;
  void set_danger(std::optional<Instant> raised_at) override;
  // The state topic says that the agent has stopped, unless offline is its last word already. A will is for those
  // who could not.
  void say_goodbye();
  // Why there is no connection, which subscriptions are refused, or that nothing comes; empty: all is well.
  const std::string& trouble() const { return !trouble_.empty() ? trouble_ : !refused_.empty() ? refused_ : silence_; }
  std::string packet_note() const { return link_.packet_note(); }

 private:
  struct Untaken {        // a publish without its PUBACK
    std::string subject;  // the stream of a batch or look, else the MQTT topic
    std::size_t bytes;
    bool is_piece = false;
  };

  io::MqttHandlers handlers();
  void session_began();
  void session_failed(const std::string& reason);
  void published(std::uint64_t ticket, int reason);
  void message(const io::MqttMessage& message);
  void note_answers(Bytes payload);
  std::optional<std::uint64_t> publish_unconfirmed(const std::string& topic, Bytes payload,
                                                   const io::UserProperties& properties);
  Result<std::uint64_t> publish_confirmed(const std::string& topic, Bytes payload, const io::UserProperties& properties,
                                          bool retain, const std::string& stream);
  void send_test();
  void update_link();
  void note_outcome(std::uint64_t ticket, int reason);
  void note_cut_off();
  void say_offline(const uplink::Properties& properties);
  void redial(const std::string& why, io::Culprit culprit);
  void check_server();
  void ask_again(Instant now);
  std::string stall(Instant now) const;
  void list_came(uplink::TopicList list);
  void return_begins();

  std::string agent_;
  std::string wrong_certificate_;  // a sentence, if it is for another name
  Driver* driver_ = nullptr;
  std::string trouble_ = "not connected yet";
  std::string refused_, silence_;
  std::map<std::string, std::string> failures_;  // by server, since the last session
  std::uint64_t state_ticket_ = 0;
  bool denied_ = false;  // the server refused the state, and no gateway has answered since
  // Nothing has been announced since the last goodbye.
  bool said_goodbye_ = false;
  ServerWatch watch_;
  std::map<std::uint64_t, Untaken> untaken_;     // by ticket
  std::map<std::string, std::string> refusals_;  // by subject: why the server refused the latest publish
  PacketGuess guess_;
  std::size_t largest_piece_taken_ = 0;
  std::int32_t payload_bytes_max_ = Uplink::payload_bytes_max();
  // An access list may let a client subscribe and withhold the messages: one to itself shows it.
  std::uint64_t test_ticket_ = 0;
  bool awaits_test_ = false;
  int tests_cut_off_ = 0;  // in a row: some servers refuse a publish by closing the connection
  Instant connected_at_{}, list_came_at_{}, ask_again_at_{};
  Duration spread_{0};  // of the latest list of topics
  ReturnTurn return_;
  std::optional<uplink::TopicList> held_list_;  // until this agent's turn
  std::optional<std::uint64_t> unreported_;     // an unconfirmed batch whose hand-over the driver has yet to hear of
  io::Alarm alarm_, turn_, hand_over_;
  ServerLink link_;
};

}  // namespace edgelog::agent
