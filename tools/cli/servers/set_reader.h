// Reads the sorted sets of waiters and readers, and the holders' notes, from one server, in small
// batches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cli/servers/found_locks.h"
#include "tools/cli/servers/redis_questions.h"

namespace quorumlock::nodes {

/// Asks for a string up to the index `last`, with the command that this user is sure to have.
void ask_for_text(RedisQuestions& questions, const LockSearchOptions& options, std::string_view key,
                  std::string_view last);

/// An error leaves only that set unread, because the user may lack the permissions for it.
class SetReader {
  public:
    /// `options` must outlive this.
    explicit SetReader(const LockSearchOptions& options) : options_(options) {}

    /// The line of a semaphore is read once in a pass, however many slots it has.
    void begin_pass() { lines_read_.clear(); }
    void want(const SetName& name);
    void want_note(const std::string& lock, std::string_view token);
    /// Sends the next batch. Returns false if nothing is left to ask.
    bool ask(RedisQuestions& questions);
    void on_answer(std::size_t index, const resp::Value& reply);
    /// Moves all that was read into the copies of this node.
    void deliver(FoundLocks& found, std::size_t node, Instant now);
    void clear();

  private:
    using Sets = std::map<SetName, SetCopy>;
    enum class Asks : std::uint8_t { existence, page, note, holder };
    struct Question {
        Asks what;
        Sets::iterator set;
        std::size_t rank =
            0;  ///< Of the page's first member, of the note's member, or in holders_.
    };
    struct Holder {
        std::string lock, token, note{};
    };

    std::string key_of(const SetName& name) const;
    std::string note_key_of(const Question& question) const;
    void take_page(const Question& question, const resp::Value& reply);

    const LockSearchOptions& options_;
    Sets sets_;
    std::set<std::string> lines_read_;
    std::vector<Holder> holders_;
    std::deque<Question> unasked_;
    std::vector<Question> asked_;
};

}  // namespace quorumlock::nodes
