#pragma once
// The command's side of the topic edgelog.connect.erasures: requests to erase, and what the lakes answer.
#include <map>
#include <string>
#include <vector>

#include "erase/request/request.h"
#include "ops/kafka/cluster.h"
#include "ops/kafka/deleted.h"

namespace edgelog::ops::cli {

// A topic that `restore --topic` or `topic undelete --as` has filled with the events of another.
struct TopicCopy {
  std::string original;
  std::string id;  // of the copy, in hexadecimal, since a later topic may take its name
};

class ErasureTopic {
 public:
  explicit ErasureTopic(Cluster& cluster) : cluster_(cluster) {}

  // Creates the topic if it is missing. Running lakes then describe themselves in it, and add the requests they have
  // stored.
  Status create();
  // Reads what has been added since the last call.
  Status catch_up();
  Status send(const std::vector<lake::Request>& requests);

  const std::map<std::string, lake::Request>& requests() const { return requests_; }
  const std::map<std::string, lake::Description>& lakes() const { return lakes_; }
  const std::map<std::string, TopicCopy>& copies() const { return copies_; }  // By the name of the copy.
  const lake::Reply* reply(const std::string& id, const std::string& lake) const;

 private:
  Cluster& cluster_;
  std::int64_t next_ = 0;
  std::map<std::string, lake::Request> requests_;
  std::map<std::string, lake::Reply> replies_;  // By their keys.
  std::map<std::string, lake::Description> lakes_;
  std::map<std::string, TopicCopy> copies_;
};

// Notes in the request where its topic ends now, and records by which a lake can tell that topic from a later one. A
// topic that does not exist has neither.
Status mark_events(Cluster& cluster, lake::Request& request);

// Before deleted events return as the topic `name`, this makes the requests to erase of their old name apply to them.
Status repeat_erasures_as(Cluster& cluster, const DeletedHistory& history, const std::string& name);
// Once the topic `name` exists, this makes later requests for `original` apply to it too.
Status note_copy(Cluster& cluster, const std::string& original, const std::string& name);

struct CopiesOfTopics {
  std::vector<std::string> names;     // Their tables hold the copied events.
  std::vector<std::string> replaced;  // Another topic has taken the name since.
};
// Also the copies of those copies, and none that is among `topics`.
CopiesOfTopics copies_of(Cluster& cluster, const ErasureTopic& erasures, std::vector<std::string> topics);

}  // namespace edgelog::ops::cli
