// Spans for your tracing library. For OpenTelemetry without its SDK see otlp.h.
//
//   class MyTracer final : public Tracer {
//       void on_span(const Span& span) override {
//           my_library::add(span.name, span.start, span.end);
//       }
//   };
//   options.observer = std::make_shared<TracingObserver>(std::make_shared<MyTracer>());
#pragma once

#include <memory>
#include <span>
#include <string_view>
#include <variant>

#include <quorumlock/observer.h>

namespace quorumlock {

struct SpanAttribute {
    std::string_view key;
    std::variant<std::string_view, double, bool> value;
};

/// One span that has ended. What it points to is valid during the call only.
struct Span {
    /// "DistributedLock.Acquire", or the same with Extend, Release, Break or Execute.
    std::string_view name;
    Nanos start{0};  ///< On the wall clock, since 1970.
    Nanos end{0};
    ///  - lock.provider, lock.resource_id: always
    ///  - lock.expiry_seconds: Acquire, Extend, Execute
    ///  - lock.acquired: Acquire, Execute
    ///  - lock.held: Execute, if its function ran
    ///  - lock.broken_by: Break
    ///  - error.type: the name of the Errc, if it failed
    std::span<const SpanAttribute> attributes;
    /// False if it failed. If somebody else held the lock, this is true and lock.acquired is false.
    bool ok = true;
};

/// Implement this with your tracing library.
class Tracer {
  public:
    virtual ~Tracer() = default;
    /// Called on the service's callback thread. Must not throw and should not block. Spans have no
    /// parent, because they are reported after the fact.
    virtual void on_span(const Span& span) = 0;
};

/// Makes a span of every acquire, extension, release and execute(). When the service renews a lock
/// by itself, that is an Extend span too.
class TracingObserver final : public Observer {
  public:
    explicit TracingObserver(std::shared_ptr<Tracer> tracer);

    void on_acquire(const AcquireEvent& event) override;
    void on_extend(const ExtendEvent& event) override;
    void on_release(const ReleaseEvent& event) override;
    void on_break(const BreakEvent& event) override;
    void on_execute(const ExecuteEvent& event) override;

  private:
    std::shared_ptr<Tracer> tracer_;
};

}  // namespace quorumlock
