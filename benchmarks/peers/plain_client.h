// The least that a lock library does: one blocking hiredis connection to each server, a SET to
// acquire and a script to release.
#pragma once

#include <hiredis/hiredis.h>

#include <cstddef>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

/// For one thread.
class PlainClient {
  public:
    /// The URIs have the form redis://HOST:PORT.
    explicit PlainClient(const std::vector<std::string>& uris) {
        for (const std::string& uri : uris) {
            const std::size_t host = uri.find("//") + 2, colon = uri.rfind(':');
            redisContext* const server = redisConnect(uri.substr(host, colon - host).c_str(),
                                                      std::stoi(uri.substr(colon + 1)));
            servers_.emplace_back(server, redisFree);
            if (server == nullptr || server->err != 0) throw std::runtime_error("no " + uri);
            const Reply loaded = ask(*server, "SCRIPT LOAD %s", kRelease);
            if (!loaded || loaded->type != REDIS_REPLY_STRING) throw std::runtime_error("no Lua");
            release_ = loaded->str;
        }
    }

    bool acquire(const std::string& name) {
        token_ = std::to_string(random_()) + std::to_string(random_());
        std::size_t granted = 0;
        for (const auto& server : servers_) {
            const Reply reply = ask(*server, "SET %s %s NX PX 30000", name.c_str(), token_.c_str());
            if (reply && reply->type == REDIS_REPLY_STATUS) ++granted;
        }
        if (granted > servers_.size() / 2) return true;
        release(name);
        return false;
    }

    bool release(const std::string& name) {
        std::size_t released = 0;
        for (const auto& server : servers_) {
            const Reply reply =
                ask(*server, "EVALSHA %s 1 %s %s", release_.c_str(), name.c_str(), token_.c_str());
            if (reply && reply->type == REDIS_REPLY_INTEGER && reply->integer == 1) ++released;
        }
        return released > servers_.size() / 2;
    }

  private:
    using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;
    static constexpr const char* kRelease =
        "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";

    template <class... Words>
    static Reply ask(redisContext& server, const char* format, Words... words) {
        return {static_cast<redisReply*>(redisCommand(&server, format, words...)), freeReplyObject};
    }

    std::vector<std::unique_ptr<redisContext, decltype(&redisFree)>> servers_;
    std::string release_;  ///< The script's hash.
    std::string token_;
    std::mt19937_64 random_{std::random_device()()};
};
