// shared_map.h - a hash map by name, which is cheap to copy after share().
//
// A map copies a shared entry when it first looks it up, even to read it. So a pointer to a value stays valid and sees
// later changes, as in std::unordered_map. A value type; after share(), not even its const members are thread-safe.
#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

namespace syzygy::migration {

template <class Value>
class SharedMap {
  using Own = std::unordered_map<std::string, Value>;
  using Shared = std::unordered_map<std::string, std::shared_ptr<const Value>>;

 public:
  using Entry = std::pair<const std::string, Value>;

  // Linear in the number of entries. Invalidates the pointers to them.
  void share() {
    Shared entries = shared_ ? *shared_ : Shared{};
    for (const std::string& key : taken_) entries.erase(key);
    while (!own_.empty()) {
      auto entry = own_.extract(own_.begin());
      entries.emplace(std::move(entry.key()), std::make_shared<const Value>(std::move(entry.mapped())));
    }
    *this = SharedMap();
    shared_ = std::make_shared<const Shared>(std::move(entries));
  }

  // Nullptr if there is none.
  [[nodiscard]] Entry* find(const std::string& key) { return entry_of(key); }
  [[nodiscard]] const Entry* find(const std::string& key) const { return entry_of(key); }
  // Copies nothing, so the value may miss later changes.
  [[nodiscard]] const Value* peek(const std::string& key) const {
    if (const auto own = own_.find(key); own != own_.end()) return &own->second;
    if (!shared_ || taken_.contains(key)) return nullptr;
    const auto found = shared_->find(key);
    return found != shared_->end() ? found->second.get() : nullptr;
  }
  [[nodiscard]] bool contains(const std::string& key) const { return with(key).contains(key); }
  Value& at(const std::string& key) { return with(key).at(key); }
  Value& operator[](const std::string& key) { return with(key)[key]; }
  template <class... Arguments>
  std::pair<Entry*, bool> try_emplace(const std::string& key, Arguments&&... arguments) {
    const auto [entry, is_new] = with(key).try_emplace(key, std::forward<Arguments>(arguments)...);
    return {&*entry, is_new};
  }
  void insert_or_assign(const std::string& key, Value value) { with(key).insert_or_assign(key, std::move(value)); }
  void erase(const std::string& key) { with(key).erase(key); }
  auto extract(const std::string& key) { return with(key).extract(key); }
  void insert(typename Own::node_type node) {
    Own& own = with(node.key());
    own.insert(std::move(node));
  }

  // These two are linear in the number of entries, and have no particular order.
  template <class Predicate>
  [[nodiscard]] std::vector<const Value*> where(const Predicate& matches) const {
    take_if(matches);
    std::vector<const Value*> found;
    for (const auto& [key, value] : own_) {
      if (matches(value)) found.push_back(&value);
    }
    return found;
  }
  Own& all() {
    take_if([](const Value&) { return true; });
    return own_;
  }

 private:
  // The own entries, which from now on decide about this key.
  Own& with(const std::string& key) const {
    if (!shared_) return own_;
    const auto found = shared_->find(key);
    if (found != shared_->end() && taken_.insert(key).second) own_.emplace(key, *found->second);
    return own_;
  }

  Entry* entry_of(const std::string& key) const {
    const auto found = with(key).find(key);
    return found != own_.end() ? &*found : nullptr;
  }

  template <class Predicate>
  void take_if(const Predicate& matches) const {
    if (!shared_) return;
    for (const auto& [key, value] : *shared_) {
      if (matches(*value)) with(key);
    }
  }

  std::shared_ptr<const Shared> shared_;
  mutable std::unordered_set<std::string> taken_;  // the keys of shared_ that own_ has, or has erased
  mutable Own own_;
};

}  // namespace syzygy::migration
