// The client processes of a history, which are killed and frozen at random.
#pragma once

#include <filesystem>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "tests/integration/faults/world.h"
#include "tests/support/process.h"

namespace quorumlock::testing::faults {

class Clients {
  public:
    static constexpr int kCount = 5;

    /// Each process writes a file in `directory`.
    Clients(World& world, std::filesystem::path directory);

    /// May kill, freeze or resume a process. Throws if one has exited by itself.
    void disturb();
    /// The number of grants and downgrades in the files.
    long grants() const;
    int faults() const { return faults_; }

  private:
    struct Client {
        std::vector<std::string> uris;
        std::unique_ptr<Process> process;
        bool frozen = false;
    };
    void start(Client& client);

    const std::filesystem::path directory_;
    std::vector<Client> clients_;
    std::mt19937 random_{std::random_device{}()};
    int started_ = 0;
    int faults_ = 0;
};

}  // namespace quorumlock::testing::faults
