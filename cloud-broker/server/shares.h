#pragma once
// Who holds which of some scarce things, such as connections or groups.
#include <compare>
#include <cstddef>
#include <map>
#include <set>
#include <string>

namespace edgelog::broker {

// A client chooses its id freely, so things are also counted for its owner: the user, or without a login the address.
struct Holder {
  std::string owner, client_id;
  auto operator<=>(const Holder&) const = default;
};

template <class Thing>
class Shares {
 public:
  void add(const Thing& thing, const Holder& holder) {
    remove(thing);
    holders_.emplace(thing, holder);
    Owner& owner = owners_[holder.owner];
    ++owner.count;
    owner.clients[holder.client_id].insert(thing);
  }

  void remove(const Thing& thing) {
    const auto node = holders_.extract(thing);
    if (node.empty()) return;
    const Holder& holder = node.mapped();
    Owner& owner = owners_.at(holder.owner);
    std::set<Thing>& things = owner.clients.at(holder.client_id);
    things.erase(thing);
    if (things.empty()) owner.clients.erase(holder.client_id);
    if (--owner.count == 0) owners_.erase(holder.owner);
  }

  const std::map<Thing, Holder>& all() const { return holders_; }

  std::size_t of_owner(const std::string& name) const {
    const auto owner = owners_.find(name);
    return owner == owners_.end() ? 0 : owner->second.count;
  }

  std::size_t of_client(const Holder& holder) const {
    const auto owner = owners_.find(holder.owner);
    if (owner == owners_.end()) return 0;
    const auto client = owner->second.clients.find(holder.client_id);
    return client == owner->second.clients.end() ? 0 : client->second.size();
  }

  // The owner with the most things. There must be one.
  const std::string& largest_owner() const {
    auto largest = owners_.begin();
    for (auto each = largest; each != owners_.end(); ++each)
      if (each->second.count > largest->second.count) largest = each;
    return largest->first;
  }

  // The last thing of that owner's client with the most. The owner must hold something.
  const Thing& last_of_largest_client(const std::string& owner) const {
    const auto& clients = owners_.at(owner).clients;
    auto largest = clients.begin();
    for (auto each = largest; each != clients.end(); ++each)
      if (each->second.size() > largest->second.size()) largest = each;
    return *largest->second.rbegin();
  }

 private:
  struct Owner {
    std::size_t count = 0;
    std::map<std::string, std::set<Thing>> clients;
  };
  std::map<Thing, Holder> holders_;
  std::map<std::string, Owner> owners_;
};

}  // namespace edgelog::broker
