// The parts of a service on the loop, for code that concerns all of them. Core owns them.
#pragma once

namespace quorumlock::detail {

class Acquirer;
class Adopter;
class BurstQueue;
class Context;
class GaugeWatch;
class HeldLocks;
class Leases;
class Operations;
class PasswordChanges;
class PasswordRequests;
class RestartWatch;
class RetryQueue;
class Rounds;

struct Parts {
    Context& context;
    GaugeWatch& gauges;
    Operations& operations;
    Rounds& rounds;
    Leases& leases;
    BurstQueue& burst;
    RetryQueue& retries;
    Acquirer& acquirer;
    RestartWatch& restarts;
    HeldLocks& held;
    Adopter& adopter;
    PasswordChanges& passwords;
    PasswordRequests& password_requests;
};

}  // namespace quorumlock::detail
