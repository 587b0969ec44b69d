// TLS without a socket: wire bytes on one side, plain bytes on the other. Client side only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "lib/env/openssl_use.h"
#include "lib/env/tls.h"

#include <quorumlock/cause.h>

struct bio_method_st;
struct bio_st;
struct ssl_st;
struct x509_store_ctx_st;

namespace quorumlock::env {

class TlsFilter {
  public:
    /// Takes the bytes to send on the wire.
    class Wire {
      public:
        virtual void put(const char* bytes, std::size_t size) = 0;

      protected:
        ~Wire() = default;
    };
    enum class State : std::uint8_t {
        handshaking,
        open,
        ended,   ///< The server sent close_notify.
        failed,  ///< why() has the reason.
    };
    /// The maximum number of plain bytes in a record.
    static constexpr std::size_t kRecordBytes = 16 * 1024;
    /// A server may send this many messages without data, such as new keys and tickets. Each
    /// kDataForMessage bytes of data make up for one of them. A handshake takes up to ten.
    static constexpr std::size_t kMostMessages = 32;
    static constexpr std::size_t kDataForMessage = 1024;

    /// Call this once for each context. New sessions are then stored in their TlsServer.
    static void keep_sessions(ssl_ctx_st* context);

    /// Uses the server's context(), and resumes its stored session if there is one.
    TlsFilter(TlsServer& server, Wire& wire);
    TlsFilter(const TlsFilter&) = delete;
    TlsFilter& operator=(const TlsFilter&) = delete;

    /// Sets the next input from the wire. The caller keeps the bytes in place until handshake() or
    /// read() has used them up.
    void feed(std::string_view wire) noexcept { input_ = wire; }
    /// The unused part of the input. After the handshake, data may follow in it.
    std::string_view rest() const noexcept { return input_; }
    /// Continues the handshake as far as the input goes. The first call sends the first bytes.
    State handshake();
    /// Reads up to `size` plain bytes. Returns 0 if there are no more, or if the state has changed.
    std::size_t read(char* to, std::size_t size);
    /// Sends one record of up to kRecordBytes. Only when open. Returns false if the state has
    /// changed.
    bool write(std::string_view plain);
    /// Sends close_notify: no more data follows.
    void end() noexcept;

    State state() const noexcept { return state_; }
    const Cause& cause() const noexcept { return cause_; }
    const std::string& why() const noexcept { return cause_.text; }
    bool rejected() const noexcept {
        return cause_.kind == CauseClass::rejected;
    }  ///< A retry won't help.

  private:
    static const bio_method_st* method();
    static TlsFilter& of(bio_st* bio) noexcept;
    static int on_write(bio_st* bio, const char* bytes, int size);
    static int on_read(bio_st* bio, char* to, int size);
    static void on_message(int sent, int version, int type, const void* bytes, std::size_t size,
                           ssl_st* ssl, void* self);
    static int on_session(ssl_st* ssl, ssl_session_st* session);
    static int on_certificate(int accepted, x509_store_ctx_st* store);

    void prepare();
    void set_name();
    void finish_handshake();
    void take_certificates();
    void keep(ssl_session_st* session);
    bool refused(const OpensslUse& use);
    bool flooded() const noexcept { return missing_data_ > kMostMessages * kDataForMessage; }
    void fail(std::string why, bool rejected);
    void fail(Cause cause);
    void take_error(int result);

    static void free(ssl_st* ssl) noexcept;
    TlsServer& server_;
    Wire& wire_;
    std::unique_ptr<ssl_st, OpensslFree<&TlsFilter::free>> ssl_;
    std::string_view input_;
    std::size_t missing_data_ = 0;             ///< Data needed to make up for messages.
    std::chrono::seconds resumable_until_{0};  ///< For this connection's sessions.
    State state_ = State::handshaking;
    bool heard_ = false;
    Cause cause_;
    Cause certificate_fault_;
};

}  // namespace quorumlock::env
