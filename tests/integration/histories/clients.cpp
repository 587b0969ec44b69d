#include "tests/integration/histories/clients.h"

#include <csignal>
#include <fstream>
#include <utility>

namespace quorumlock::testing::faults {

Clients::Clients(World& world, std::filesystem::path directory)
    : directory_(std::move(directory)), clients_(kCount) {
    auto link = world.links.begin();
    for (Client& client : clients_) {
        client.uris = world.uris();
        if (link != world.links.end()) {
            for (std::string& uri : client.uris) uri = (*link++)->uri();
        }
        start(client);
    }
}

void Clients::start(Client& client) {
    std::vector<std::string> command{QUORUMLOCK_HISTORY_CLIENT,
                                     directory_ / (std::to_string(started_++) + ".history"),
                                     std::to_string(World::kMaxTtl.count())};
    command.insert(command.end(), client.uris.begin(), client.uris.end());
    client.process = std::make_unique<Process>(command);
}

void Clients::disturb() {
    for (Client& client : clients_) {
        Process& process = *client.process;
        if (!process.running()) {
            throw std::runtime_error("a client has exited with " + process.wait()->text() + ": " +
                                     process.err());
        }
        if (client.frozen) {
            client.frozen = random_() % 6 != 0;  // About as long as a TTL.
            if (!client.frozen) process.signal(SIGCONT);
        } else if (random_() % 80 == 0) {
            ++faults_;
            client.frozen = random_() % 2 == 0;
            process.signal(client.frozen ? SIGSTOP : SIGKILL);
            if (!client.frozen) start(client);
        }
    }
}

long Clients::grants() const {
    long count = 0;
    for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
        std::ifstream file(entry.path());
        for (std::string line; std::getline(file, line);) {
            if (line.find(" held ") == std::string::npos) ++count;
        }
    }
    return count;
}

}  // namespace quorumlock::testing::faults
