#include "tests/sim/clients/sim_several.h"

#include <algorithm>
#include <utility>

namespace quorumlock::sim {

namespace {

constexpr Time kLongestRest = 200 * kMilli;
/// The checkers number these clients of a process from here on.
constexpr int kSeveralClients = 100;

}  // namespace

SeveralClient::SeveralClient(SimService& service, Judge& judge, const Plan& plan, int index)
    : service_(service),
      process_(service.process()),
      judge_(judge),
      plan_(plan),
      index_(index),
      luck_(plan.seed, Luck::several, static_cast<std::uint64_t>(index) + 1) {}

void SeveralClient::start() { later(luck_.between(0, 20 * kMilli)); }

void SeveralClient::stop() {
    stopped_ = true;
    if (!busy_) later(0);
}

void SeveralClient::die() {
    dead_ = true;
    process_.world().disarm(step_);
}

void SeveralClient::bury() {
    for (Holding& holding : held_) {
        if (holding.belief != nullptr) judge_.exclusion.let_go(*holding.belief);
    }
    held_.clear();
    election_.reset();
}

void SeveralClient::note(const char* what) {
    process_.world().trace().note(process_.time(), Mark::call, static_cast<std::uint64_t>(index_),
                                  std::string_view(what), [&] {
                                      return "client of several locks " + std::to_string(index_) +
                                             " (" + process_.name() + "): " + what;
                                  });
}

void SeveralClient::poll() {
    if (dead_ || reign_ == nullptr) return;
    const Time at = process_.time();
    if (!election_->leads()) return;
    judge_.several.leads(*reign_, at);
    if (term_.stop_requested())
        judge_.verdict.report("leaders", process_.name() + " leads in a term that was stopped");
}

// ---- what comes next ----

void SeveralClient::later(Time pause) { process_.world().arm(step_, process_.time() + pause); }

void SeveralClient::step() {
    if (dead_) return;
    if (const Time runs = process_.stopped_until(); runs > process_.world().now()) {
        return process_.world().arm(step_, runs);
    }
    if (busy_) {  // It has waited long enough.
        if (stop_) stop_->request_stop();
        return;
    }
    // An election ends with its service.
    if (election_ && (stopped_ || election_service_ != service_.number() || luck_.chance(1, 8))) {
        drop_all();
    }
    if (!held_.empty()) {
        drop_all();
        later(luck_.scaled(kMilli, kLongestRest));
    } else if (!stopped_ && left_ > 0) {
        if (is_open()) begin_something();
        later(luck_.scaled(kMilli, kLongestRest));
    }
    if (process_.after_turn) process_.after_turn();
}

void SeveralClient::begin_something() {
    --left_;
    AcquireOptions options;
    options.ttl = plan_.ttls[luck_.below(plan_.ttls.size())];
    if (luck_.chance(3, 4)) options.wait = Nanos(luck_.scaled(5 * kMilli, plan_.busy / 2));
    // A client that asks without pauses must not do so for long.
    const bool hasty = service_.options().retry_delay == Nanos(0);
    if (hasty) options.wait = std::min(options.wait, Nanos(5 * kMilli));
    options.renew = luck_.chance(1, 2);
    options.label = judge_.labels.draw();
    if (luck_.chance(1, 4)) stop_.emplace();
    const std::uint64_t what = luck_.below(8);
    if (what < 4) {
        // Some clients use fewer places for a while.
        const int places = kPlaces - (luck_.chance(1, 4) ? 1 : 0);
        if (what == 3) return take_permits(places, std::min(2 + left_ % 2, places), options);
        take_place(places, options, {});
    } else if (what < 6) {
        take_names(options, {});
    } else if (!hasty && !election_) {
        stand(Nanos(luck_.scaled(50 * kMilli, kLastTtl.count())));
        observing_ = std::stop_source();
        if (what == 7) observe({}, observing_.get_token());
    }
}

// ---- acquiring ----

void SeveralClient::ask(int first, int count) {
    busy_ = true;
    asked_ = static_cast<int>(plan_.ordinary) + first;
    count_ = count;
    floors_.clear();
    for (int i = asked_; i < asked_ + count_; ++i) {
        floors_.push_back(judge_.fences.highest(i));
        judge_.leftovers.unlooked(process_.index(), i, 1);
        // It may ask twice for each of them at the same time.
        judge_.queues.joins(process_, service_.number(), i, kSeveralClients + index_, Nanos(0), {});
    }
}

void SeveralClient::answered() {
    busy_ = false;
    stop_.reset();
    for (int i = asked_; i < asked_ + count_; ++i) {
        judge_.leftovers.unlooked(process_.index(), i, -1);
    }
    judge_.queues.leaves(process_.index(), kSeveralClients + index_);
}

void SeveralClient::take_place(int places, AcquireOptions options, Done done) {
    note("acquires a place");
    ask(0, kPlaces + 1);
    service_.locks()
        .acquire_slot(kSemaphore, places, options, token())
        .then(guarded([this, places, options, done = std::move(done)](Result<Lock> lock) {
            note(lock ? "has a place" : "has no place");
            answered();
            if (lock && !plan_.dapr) judge_.labels.granted(*lock, options.label);
            if (lock) hold_place(*std::move(lock), places, options.renew);
            if (done) return done(lock.has_value());
            later(luck_.scaled(kMilli, kLongestRest));
        }));
}

void SeveralClient::take_permits(int places, int permits, AcquireOptions options) {
    note("acquires several permits");
    ask(0, kPlaces + 1);
    service_.locks()
        .acquire_slots(kSemaphore, places, permits, options, token())
        .then(guarded([this, places, permits, options](Result<std::vector<Lock>> locks) {
            note(locks ? "has its permits" : "has no permits");
            answered();
            if (locks) {
                if (std::ssize(*locks) != permits)
                    judge_.verdict.report("places", process_.name() + " lacks a permit");
                check_labels(*locks, options.label);
                for (Lock& lock : *locks) hold_place(std::move(lock), places, options.renew);
            }
            later(luck_.scaled(kMilli, kLongestRest));
        }));
}

void SeveralClient::take_names(AcquireOptions options, Done done) {
    note("acquires all names");
    ask(kPlaces + 1, kNames);
    std::vector<std::string> names(plan_.resources.begin() + asked_,
                                   plan_.resources.begin() + asked_ + count_);
    std::rotate(names.begin(), names.begin() + index_ % kNames, names.end());
    if (index_ % 2 != 0) std::reverse(names.begin(), names.end());
    service_.locks()
        .acquire_all(names, options, token())
        .then(guarded([this, options, done = std::move(done)](Result<std::vector<Lock>> locks) {
            note(locks ? "has all names" : "has no names");
            answered();
            if (locks) {
                check_labels(*locks, options.label);
                for (Lock& lock : *locks) hold(std::move(lock), Renewal(true));
            }
            if (done) return done(locks.has_value());
            later(luck_.scaled(kMilli, kLongestRest));
        }));
}

void SeveralClient::stand(Nanos ttl) {
    note("stands for election");
    const int lead = static_cast<int>(plan_.resources.size()) - 1;
    judge_.leftovers.unlooked(process_.index(), lead, 1);
    judge_.queues.joins(process_, service_.number(), lead, kSeveralClients + index_, Nanos(0), {});
    election_service_ = service_.number();
    ElectionOptions options;
    options.ttl = ttl;
    options.on_term = [this](std::uint64_t term, std::stop_token stop) {
        term_ = std::move(stop);
        if (dead_ || !election_ || !election_->leads()) return;
        note("is elected");
        reign_ = judge_.several.elected(process_, term);
    };
    options.on_lost = [this] {
        if (!dead_) note("no longer leads");
        if (term_.stop_possible() && !term_.stop_requested())
            judge_.verdict.report("leaders", process_.name() + " lost a term that was not stopped");
        reign_ = nullptr;
    };
    election_.emplace(service_.locks(), plan_.resources.back(), std::move(options));
}

void SeveralClient::observe(std::optional<std::string> known, std::stop_token stop) {
    observe_leader(service_.locks(), plan_.resources.back(), known, stop)
        .then(guarded([this, known, stop](Result<Inspection> seen) {
            if (!seen) return;
            note("sees another leader");
            if (seen->holder == known ||
                (!seen->holder.empty() && judge_.ledger.find(seen->holder) == nullptr)) {
                judge_.verdict.report("leaders",
                                      process_.name() + " saw a change that did not happen");
            }
            if (is_open() && !stop.stop_requested()) observe(seen->holder, stop);
        }));
}

// ---- holding ----

void SeveralClient::check_labels(const std::vector<Lock>& locks, const LockLabel& label) {
    if (plan_.dapr) return;
    for (const Lock& lock : locks) judge_.labels.granted(lock, label);
}

void SeveralClient::hold(Lock lock, const Renewal& renewal) {
    Holding& holding = held_.emplace_back();
    holding.lock = std::move(lock);
    holding.resource = judge_.ledger.resource(holding.lock.resource());
    const auto floor = static_cast<std::size_t>(holding.resource - asked_);
    judge_.fences.granted(process_, holding.lock, holding.resource, floors_[floor]);
    holding.belief = judge_.exclusion.granted(process_, holding.lock);
    holding.attempt = judge_.ledger.find(holding.lock.token());
    if (holding.attempt != nullptr) judge_.renewals.granted(process_, *holding.attempt, renewal);
}

void SeveralClient::hold_place(Lock lock, int places, const Renewal& renewal) {
    if (lock.slot() < 0 || lock.slot() >= places)
        judge_.verdict.report("places", process_.name() + " was given a place that is not there");
    hold(std::move(lock), renewal);
    judge_.several.took_place(held_.back().belief);
}

void SeveralClient::give_up(Holding& holding) {
    if (holding.belief != nullptr) judge_.exclusion.let_go(*holding.belief);
    if (holding.attempt != nullptr) judge_.leftovers.let_go(*holding.attempt, holding.lock.held());
}

void SeveralClient::drop(std::size_t which) {
    const auto holding = std::next(held_.begin(), static_cast<std::ptrdiff_t>(which));
    give_up(*holding);
    held_.erase(holding);
}

void SeveralClient::drop_all() {
    while (!held_.empty()) drop(0);
    if (!election_) return;
    note("resigns");
    observing_.request_stop();
    election_.reset();
    reign_ = nullptr;
    judge_.leftovers.unlooked(process_.index(), static_cast<int>(plan_.resources.size()) - 1, -1);
    judge_.queues.leaves(process_.index(), kSeveralClients + index_);
}

}  // namespace quorumlock::sim
