// Keeps as many objects as were ever needed at once, so that nothing is allocated in steady state.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

namespace quorumlock {

template <class T>
class Pool {
  public:
    /// Returns an object as it was given back, or a new T(arguments...).
    template <class... Arguments>
    T& take(Arguments&&... arguments) {
        if (free_.empty()) return make(arguments...);
        T& object = *free_.back();
        free_.pop_back();
        return object;
    }
    void give_back(T& object) noexcept { free_.push_back(&object); }

    std::size_t in_use() const noexcept { return all_.size() - free_.size(); }
    std::size_t bytes() const noexcept { return bytes_; }

  private:
    template <class... Arguments>
    T& make(Arguments&... arguments) {
        all_.push_back(std::make_unique<T>(arguments...));
        free_.reserve(all_.capacity());  // so that give_back() does not allocate
        bytes_ += sizeof(T);
        return *all_.back();
    }

    std::vector<std::unique_ptr<T>> all_;
    std::vector<T*> free_;
    std::size_t bytes_ = 0;
};

}  // namespace quorumlock
