#include "tests/sim/world/sim_stream.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/nodes/redis/database_pin.h"
#include "lib/nodes/redis/redis_commands.h"
#include "tests/sim/world/sim_network.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

namespace {

/// These commands may come before a command of a round, in the same write.
constexpr std::string_view kHistory = "*2\r\n$4\r\nINFO\r\n$11\r\nreplication\r\n";
constexpr std::string_view kCaching = "*3\r\n$6\r\nCLIENT\r\n$7\r\nCACHING\r\n$3\r\nYES\r\n";

/// Whether this piece begins with a command of a round: SET, a script, DELEX or DELIFEQ.
bool begins_round(std::string_view bytes) {
    if (bytes.starts_with(kHistory)) bytes.remove_prefix(kHistory.size());
    if (bytes.starts_with(kCaching)) bytes.remove_prefix(kCaching.size());
    if (!bytes.starts_with('*')) return false;
    for (int line = 0; line < 2; ++line) {  // the number of words, and the length of the first
        bytes.remove_prefix(std::min(bytes.find('\n'), bytes.size() - 1) + 1);
        if (bytes.empty()) return false;
    }
    return bytes.starts_with("SET\r") || bytes.starts_with("EVAL") || bytes.starts_with("DEL");
}

/// Whether this is a command of a round other than a release. Releases go to unresponsive nodes
/// too. They have five words, or six for a reader.
bool is_ask(std::string_view bytes) {
    if (!begins_round(bytes)) return false;
    std::string_view script = bytes;
    for (int line = 0; line < 4; ++line) script.remove_prefix(script.find('\n') + 1);
    if (script.starts_with(nodes::kBeforeDatabase))
        script.remove_prefix(script.find(nodes::kAfterDatabase) + nodes::kAfterDatabase.size());
    if (script.find("\r\nleave\r\n") != script.npos) return false;  // It is like an undo.
    if (script.starts_with(nodes::kOneCommand) && script.find("\r\nDEL\r\n") != script.npos)
        return true;  // of a holder's note, behind a proxy
    if (script.starts_with(nodes::kRecordScript)) return false;
    if (script.starts_with(nodes::kInfoScript)) return false;
    if (script.contains(kMarkKey)) return false;
    if (script.starts_with(nodes::kFindDeleteScript)) return false;
    if (bytes.starts_with("*4\r\n$5\r\nDELEX") || bytes.starts_with("*3\r\n$7\r\nDELIFEQ"))
        return false;
    const std::string_view key = script.substr(0, script.find('\r'));
    if (key.find(nodes::kCounterPrefix) != key.npos) return false;  // Part of an ACQUIRE (rule F9).
    if (bytes.starts_with("*5\r\n$3\r\nSET")) return true;          // of a holder's note
    const bool shared =
        script.starts_with(nodes::kSharedSha) || script.starts_with(nodes::kSharedScript);
    return !bytes.starts_with(shared ? "*6\r" : "*5\r");
}

}  // namespace

SimStream::SimStream(SimProcess& process, env::StreamEvents& events)
    : process_(process), events_(events) {
    process_.add(*this);
}

SimStream::~SimStream() {
    cut_off();
    process_.remove(*this);
}

void SimStream::cut_off() {
    if (Link* const link = std::exchange(link_, nullptr)) link->client_closes();
    open_ = false;
}

void SimStream::start(const env::Endpoint& to) {
    link_ = &process_.network().connect(process_, to, *this);
}

void SimStream::write(std::string_view bytes) {
    QL_CHECK(open_ || link_ == nullptr);
    accepted_ += bytes.size();
    if (link_ == nullptr || bytes.empty()) return;
    process_.maybe_preempt();
    buffer_.append(bytes);
    const std::int64_t now = process_.reading();
    if (is_ask(bytes)) note_ask(now);
    if (written_.empty() || written_.back().at != now) {
        written_.push_back({accepted_, now});
    } else {
        written_.back().end = accepted_;
    }
    if (!std::exchange(dirty_, true)) process_.add_dirty(*this);
}

void SimStream::note_ask(std::int64_t now) {
    // The server cannot have replied to what it has not read.
    process_.note_backlog(++asks_ - link_->asks);
    if (!unheard_) {
        unheard_ = Unheard{now, process_.stolen()};
        return;
    }
    // The process's clock may be the faster one, by less than a quarter.
    const Time stolen = process_.stolen() - unheard_->stolen;
    process_.note_silence(now - unheard_->since - stolen - stolen / 4);
}

void SimStream::flush() {
    dirty_ = false;
    if (link_ == nullptr) return;
    std::size_t done = 0;
    std::size_t i = 0;
    for (; i < written_.size(); ++i) {
        const auto left = static_cast<std::size_t>(written_[i].end - sent_);
        const bool round = begins_round(std::string_view(buffer_).substr(done));
        const std::size_t size = link_->takes(left, round);
        if (size == 0) break;
        const std::string_view piece = std::string_view(buffer_).substr(done, size);
        process_.trace_sent(*link_, piece);
        if (begins_round(piece)) process_.network().round_sent(*link_);
        link_->send(piece, written_[i].at);
        sent_ += size;
        done += size;
        if (size < left) break;
    }
    written_.erase(written_.begin(), written_.begin() + static_cast<std::ptrdiff_t>(i));
    buffer_.erase(0, done);
    if (!buffer_.empty()) link_->starve();
}

void SimStream::opened() {
    open_ = true;
    process_.trace_event(*link_, Mark::open, "is connected");
    events_.on_open();
}

void SimStream::received(std::string_view bytes) {
    unheard_.reset();
    process_.begin_event();  // The process reads these bytes now.
    events_.on_data(bytes.data(), bytes.size());
}

void SimStream::closed(const char* why, FailureCode failure) {
    process_.trace_event(*link_, Mark::closed, why);
    link_ = nullptr;
    open_ = false;
    events_.on_closed(connection_failure(failure, why));
}

}  // namespace quorumlock::sim
