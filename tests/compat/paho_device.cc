// paho_device PORT VERSION QOS ID: publishes each line of stdin on events/doors/ID with Paho's C client, as the user
// "door" and with a lasting session. It connects again when it has to, and leaves all resending to the library.
// Exits with 0 once the library has nothing left to deliver.
#include <MQTTClient.h>

#include <cstring>
#include <iostream>
#include <string>

namespace {

// Paho also puts its own negative codes into this enum, and C++ may not read those as its values.
int code_of(const MQTTResponse& response) {
  int code = 0;
  static_assert(sizeof code == sizeof response.reasonCode);
  std::memcpy(&code, &response.reasonCode, sizeof code);
  return code;
}

class PahoDevice {
 public:
  PahoDevice(const std::string& port, int version, const std::string& id) : version_(version) {
    MQTTClient_createOptions options = MQTTClient_createOptions_initializer;
    options.MQTTVersion = version;
    MQTTClient_createWithOptions(&client_, ("tcp://127.0.0.1:" + port).c_str(), id.c_str(), MQTTCLIENT_PERSISTENCE_NONE,
                                 nullptr, &options);
  }
  ~PahoDevice() {
    MQTTClient_disconnect(client_, 0);
    MQTTClient_destroy(&client_);
  }
  PahoDevice(const PahoDevice&) = delete;

  void publish(const std::string& topic, const std::string& payload, int qos) {
    const int bytes = static_cast<int>(payload.size());
    for (int code = MQTTCLIENT_FAILURE; code != MQTTCLIENT_SUCCESS;) {
      stay_connected();
      code = version_ == MQTTVERSION_5
                 ? code_of(MQTTClient_publish5(client_, topic.c_str(), bytes, payload.data(), qos, 0, nullptr, nullptr))
                 : MQTTClient_publish(client_, topic.c_str(), bytes, payload.data(), qos, 0, nullptr);
      if (code != MQTTCLIENT_SUCCESS) MQTTClient_yield();
    }
  }

  void finish() {
    for (MQTTClient_deliveryToken* pending = nullptr;; MQTTClient_free(pending)) {
      stay_connected();
      MQTTClient_yield();
      MQTTClient_getPendingDeliveryTokens(client_, &pending);
      if (pending == nullptr) return;
    }
  }

 private:
  void stay_connected() {
    while (MQTTClient_isConnected(client_) == 0 && !connect()) MQTTClient_yield();
  }

  bool connect() {
    MQTTClient_connectOptions options = MQTTClient_connectOptions_initializer;
    options.MQTTVersion = version_;
    options.cleansession = options.cleanstart = options.reliable = 0;
    options.maxInflightMessages = 10;
    options.username = "door";
    options.password = "secret";
    if (version_ != MQTTVERSION_5) return MQTTClient_connect(client_, &options) == MQTTCLIENT_SUCCESS;
    MQTTProperties properties = MQTTProperties_initializer;
    MQTTProperty expiry{};
    expiry.identifier = MQTTPROPERTY_CODE_SESSION_EXPIRY_INTERVAL;
    expiry.value.integer4 = 3600;
    MQTTProperties_add(&properties, &expiry);
    const MQTTResponse response = MQTTClient_connect5(client_, &options, &properties, nullptr);
    MQTTResponse_free(response);
    MQTTProperties_free(&properties);
    return code_of(response) == MQTTREASONCODE_SUCCESS;
  }

  const int version_;
  MQTTClient client_ = nullptr;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  PahoDevice device(argv[1], std::stoi(argv[2]), argv[4]);
  for (std::string line; std::getline(std::cin, line);)
    device.publish(std::string("events/doors/") + argv[4], line, std::stoi(argv[3]));
  device.finish();
  return 0;
}
