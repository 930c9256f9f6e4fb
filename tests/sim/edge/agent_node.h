#pragma once
// One agent process on one log: the real driver with the real core, behind ports that may end the process at any
// effect. From then on nothing that the driver still does comes out, and it is destroyed once its call has returned.
#include <deque>

#include "common/record/batch.h"
#include "edge-agent/agent/driver.h"
#include "tests/sim/edge/checker.h"
#include "tests/sim/edge/cloud.h"
#include "tests/sim/edge/thin_link.h"

namespace edgelog::sim::edge {

inline constexpr const char* foreign_topic = "analysts";  // no site writes it

// What the site's MQTT server hears from the agent.
struct SiteLink {
  std::function<void()> subscribed;                          // a new connection: what is not acknowledged comes again
  std::function<void(std::uint64_t through)> acknowledged;   // all messages up to this one
  std::function<void()> resumed;                             // what was not taken may be offered again
  std::function<void(const agent::ConfirmDevice&)> confirm;  // to a device with a ring
};

// A device's message as the agent's input hands it on: `events` of `taken` are made of `topics`.
struct SiteMessage {
  agent::Taken taken;
  std::vector<std::string> topics;
  FactPtr fact;
};

class AgentNode final : private agent::EventLog, private agent::Uplink, private agent::Inlet {
 public:
  AgentNode(Base& base, const Plan& plan, Cloud& cloud, Checker& checker, LinkChecker& link_checker, int index);

  void start();
  void crash();
  bool up() const { return driver_ != nullptr; }
  void cut_uplink(Duration wait);
  void jump_clock();
  void set_short_of_space(bool is);
  void keep_image();
  void restore_image();
  void heal();  // liveness: nothing dies any more, the clock is right

  SiteLink site;
  // Message number `number` of the site's server. False: it cannot be taken now.
  bool deliver(std::uint64_t number, SiteMessage message);
  void deliver(std::uint64_t number, const agent::DeviceSays& says);

  bool quiet() const;  // nothing waits, and nothing is asked
  std::string describe() const;
  void judge_accounts();                                // what its streams count is what its log holds
  std::uint64_t messages() const { return messages_; }  // on its uplink, both ways
  // It has checked each stream under the leader epoch that its partition has.
  bool knows_epochs(const LogModel& log) const;
  const Store& store() const { return store_; }
  const std::string& name() const { return name_; }

 private:
  struct UnderWay {
    agent::CommitWork work;
    std::function<void(agent::CommitDone)> done;
  };
  struct Awaited {  // a message that is acknowledged once it is durable
    std::uint64_t number, fact;
  };

  // EventLog
  void commit(agent::CommitWork work, std::function<void(agent::CommitDone)> done) override;
  void read_batch(agent::StreamId stream, EventIndex first, std::function<void(Result<Buffer>)> done) override;
  agent::LogUsage usage() const override { return {store_.bytes(), -1, short_of_space_}; }
  // Uplink
  bool connected() const override { return connected_; }
  Result<std::uint64_t> publish(const std::string& topic, Bytes payload, std::optional<std::int32_t> partition,
                                bool retain) override;
  Result<std::uint64_t> announce(const std::string& topic, Bytes payload, const uplink::Properties& properties,
                                 bool retain) override;
  // Inlet
  void durable(std::uint64_t number) override;
  void confirm(std::string_view device, std::string_view incarnation, std::int64_t through) override;
  void resume() override;

  // Every call of the driver goes through this one.
  void drive(const std::function<void(agent::Driver&)>& call);
  bool dies();  // now, by chance
  agent::Moment moment() const { return {base_.now, base_.wall() + skew_}; }
  const agent::Agent& core() const { return driver_->core(); }
  void wake_at(Instant deadline);
  void dial();
  void connect();
  void hear(Buffer payload);
  void hear_own(const Buffer& payload);
  void tend_driver();
  void tick();  // once a second
  void keep_in_memory(const std::vector<agent::Acknowledgement>& all);
  void ask_durable();
  void hear_answers(const uplink::Answers& answers);
  void note_look(const uplink::LookAnswer& look);
  void check_id(ProducerId id);  // of a batch that it publishes
  void judge_log_bound(std::uint64_t dropped_before);
  std::map<std::string, std::int64_t> accounts() const;
  void judge_room(const SiteMessage& message, agent::Outcome outcome,
                  const std::map<std::string, std::int64_t>& before);
  void finish_commit();
  void apply(const agent::CommitWork& work, agent::CommitDone* result);
  Store::Payloads payloads(const agent::CommitWork& work) const;
  Buffer read_bytes(const Store::StoredBatch& batch);
  // These check what the agent publishes, and return it as a gateway will get it.
  std::optional<UpMessage> message_of(const uplink::UpAddress& address, Bytes payload, PartitionIndex partition);
  UpMessage batch_message(const std::string& topic, PartitionIndex partition, const ContentPtr& content);
  UpMessage fence_message(const std::string& topic, PartitionIndex partition, const record::BatchHeader& header);
  std::optional<UpMessage> look_message(const std::string& topic, Bytes payload);
  // Sends a message up the link. `arrive` runs at the MQTT server, which then sends its PUBACK.
  std::uint64_t send_up(std::size_t bytes, bool is_batch, std::function<void()> arrive);
  Status can_publish();

  Base& base_;
  const Plan& plan_;
  Cloud& cloud_;
  Checker& checker_;
  LinkChecker& link_checker_;
  ThinLink link_{base_, plan_.link};
  int index_;
  std::string name_;
  agent::Config config_;
  std::unique_ptr<agent::Driver> driver_;
  int calls_ = 0;  // of the driver, one in another
  bool dying_ = false, low_published_ = false;
  Store store_;
  std::vector<agent::Acknowledgement> shared_memory_;
  std::optional<UnderWay> under_way_;
  std::map<uplink::AssemblyId, ContentPtr> contents_;  // of batches whose bytes the driver got
  std::map<std::uint64_t, FactPtr> facts_;             // by id: an event's payload names it
  std::map<std::uint64_t, int> pending_;               // events taken and not durable, by fact
  std::deque<Awaited> awaited_;
  std::uint64_t delivered_ = 0, asked_ = 0;  // messages of the site
  std::vector<Store> images_;
  int branch_ = 0;
  std::uint64_t life_ = 0, session_ = 0, dials_ = 0;
  bool connected_ = false, healed_ = false, short_of_space_ = false;
  Instant opened_{};
  std::vector<agent::Gap> lost_;  // of its log: known to the next start, until that is durable
  std::uint32_t handed_ = 0;      // batches that the MQTT server has not taken
  std::size_t in_flight_ = 0;     // all publishes
  std::uint64_t last_ticket_ = 0, messages_ = 0;
  std::map<ProducerId, bool> inherited_ids_;  // from earlier openings; true: a look has shown its fence
  std::set<std::string> checked_topics_;      // their latest look found the acknowledged batch, under another epoch
  std::set<std::string> recovered_topics_;    // it has fenced there in this run
  Instant armed_ = never;
  Duration skew_{0};
  std::uint64_t fence_count_ = 0;
  std::uint64_t dropped_ = 0, dropped_durable_ = 0;  // by the log's bound, in this life
};

}  // namespace edgelog::sim::edge
