#include "agent/discovery/following/following.hpp"

#include "agent/base/net/server_link.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/chosen_part.hpp"
#include "agent/discovery/following/excerpt_cache.hpp"
#include "agent/discovery/following/interest.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/encoding.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"

#include <algorithm>
#include <atomic>
#include <cassert>
#include <deque>
#include <map>
#include <utility>

namespace agent::following {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using Clock = std::chrono::steady_clock;
using Kind = Subject::Kind;

constexpr auto excerpt_fresh = 1s;
constexpr auto excerpt_fresh_without_core = 10s;  // nothing changes, and all hosts ask at once
constexpr auto excerpt_shown = 15s;               // longer than any request that uses it
constexpr auto sinks_patience = 20s;
constexpr auto write_recent = 2s;
constexpr auto server_silence_max = 700ms;  // then the next one is asked
constexpr auto excerpt_patience = 10s;
constexpr std::size_t excerpt_bytes_max = std::size_t{256} << 20U;
constexpr std::size_t requests_max = 8;      // to servers, at a time
constexpr std::size_t questions_max = 1000;  // different ones that wait
constexpr std::size_t excerpts_max = 2000;   // beyond it, those that are not fresh end early
constexpr int sweeps_in_keep = 24;

bool can_be_followed(const Subject& subject) {
    return subject.kind == Kind::service || subject.kind == Kind::node;
}

}  // namespace

struct Following::State : std::enable_shared_from_this<State> {
    using Answered = coord::Awaited<bool>;

    State(boost::asio::io_context& of_agent, catalog::Catalog& part, FollowingOptions given)
        : io(of_agent),
          catalog(part),
          chosen(*part.chosen()),
          options(std::move(given)),
          interest(options.config.keep, options.config.follow_max) {
        expiring.start_asleep();
    }

    // ---- questions

    [[nodiscard]] Presence find(const Subject& subject) const {
        if (subject.name.size() > subject_bytes_max) return Presence::missing;
        if (subject.kind == Kind::service) return coverage.find_service(subject.name);
        return subject.kind == Kind::node ? coverage.find_node(subject.name) : Presence::elsewhere;
    }

    [[nodiscard]] bool is_fresh(Clock::time_point asked_at) const {
        const auto age = Clock::now() - asked_at;
        return asked_at > written_at.load() &&
               age < (is_connected ? excerpt_fresh : excerpt_fresh_without_core);
    }

    // The excerpt comes first. It tells how a node is spelled, and which instances the guard holds.
    coord::Task<Known> know(Subject subject, Keep keep) {
        bool is_known = true;
        if (is_synced && find(subject) == Presence::elsewhere) {
            const bool is_cached = keep == Keep::cached || subject.kind != Kind::service;
            const bool is_again =
                can_be_followed(subject) &&
                interest.is_asked_again(subject, Clock::now(), is_cached ? excerpt_fresh : 0s);
            is_known = co_await fetch(subject, is_cached);
            if (keep == Keep::followed || is_again)
                for (const auto& part : cache.contents(subject)) want(part);
        }
        const bool must_follow = keep == Keep::followed && subject.kind == Kind::service;
        if (must_follow && !want(subject) && find(subject) != Presence::followed)
            co_return Known::too_many;
        co_return is_known ? Known::yes : Known::unreachable;
    }

    // An old excerpt is better than no answer.
    coord::Task<bool> fetch(Subject subject, bool is_cached) {
        const auto asked_at = cache.asked_at(subject);
        if (asked_at && (is_cached || !is_connected) && is_fresh(*asked_at)) co_return true;
        if (questions.size() >= questions_max && !questions.contains(subject)) {
            refused.add();
            co_return asked_at.has_value();
        }
        auto& question = questions[subject];
        if (!question) {
            question = std::make_shared<Answered>(io, Clock::now() + question_patience);
            unasked.push_back(subject);
        }
        const auto answered = question;
        ask_next();
        const auto is_known = co_await answered->wait();
        const auto still = questions.find(subject);
        if (still != questions.end() && still->second == answered) questions.erase(still);
        co_return is_known.value_or(false) || cache.asked_at(subject).has_value();
    }

    void answer(const Subject& subject, bool is_known) {
        if (const auto question = questions.extract(subject)) question.mapped()->set(is_known);
    }

    // ---- asking servers

    void ask_next() {
        while (requests < requests_max && !unasked.empty()) {
            auto subject = std::move(unasked.front());
            unasked.pop_front();
            if (!questions.contains(subject)) continue;
            ++requests;
            coord::spawn(io, "excerpt", ask(shared_from_this(), std::move(subject)));
        }
    }

    static coord::Task<void> ask(std::shared_ptr<State> self, Subject subject) {
        net::HttpRequest request;
        request.url = std::string(excerpt_route) + "?of=" + coord::percent_encode(subject.text()) +
                      "&" + with_sites_parameter;
        request.header.emplace_back(steering_header, "1");
        if (self->has_written()) request.header.emplace_back(catch_up_header, "1");
        if (self->is_connected) request.header.emplace_back(net::needs_core_header, "1");
        request.timeout = excerpt_patience;
        request.silence_max = server_silence_max;
        request.body_bytes_max = excerpt_bytes_max;
        const auto asked_at = Clock::now();
        const auto run = self->expiring.run();
        self->asked.add();
        const auto answer = co_await self->options.ask(std::move(request), self->server_addresses);
        --self->requests;
        if (run.has_ended()) co_return;
        const auto* const reply = std::get_if<net::HttpReply>(&answer);
        auto excerpt =
            reply != nullptr
                ? catalog::decode_catalog(reply->body)
                : Parsed<catalog::SavedCatalog>{{}, std::get<net::HttpFailure>(answer).message};
        if (excerpt.value) self->catalog.mark_silent(*excerpt.value);
        if (excerpt.value)
            self->take(subject, *excerpt.value, asked_at);
        else
            self->do_without_servers(subject, excerpt.error);
        self->ask_next();
    }

    void take(const Subject& subject, const catalog::SavedCatalog& excerpt, Clock::time_point at) {
        if (std::exchange(has_failed, false))
            coord::logger("agent.following").info("a server's agent answers again");
        if (cache.size() >= excerpts_max) expire_excerpts(excerpt_fresh);
        show_changes(cache.put(subject, excerpt, at));
        answer(subject, true);
        expiring.wake_after(excerpt_fresh);
    }

    // Servers of an earlier release give no excerpts, but the core may answer in time.
    void do_without_servers(const Subject& subject, const std::string& why) {
        failures.add();
        if (!std::exchange(has_failed, true))
            coord::logger("agent.following")
                .warn("no server's agent answers, so new services are read from the core "
                      "why=\"{}\"",
                      coord::percent_encode(why, [](char c) { return c >= ' ' && c != '"'; }));
        const bool is_coming = subject.kind == Kind::service && want(subject) && is_connected;
        // An excerpt from before a client's write is the last resort: the core has that write.
        const auto cached_at = cache.asked_at(subject);
        if (!is_coming || (cached_at && *cached_at > written_at.load())) answer(subject, false);
    }

    // ---- excerpts

    void show(catalog::Publication publication) {
        const auto shared = std::make_shared<const catalog::Publication>(std::move(publication));
        for (const auto& face : faces) face(shared);
        cache_size.set(cache.size());
    }

    void show_changes(catalog::Publication publication) {
        if (!publication.services.empty() || !publication.nodes.empty())
            show(std::move(publication));
        cache_size.set(cache.size());
    }

    // A blocking query must not see its service vanish while the catalog has not read it yet.
    void expire_excerpts(Clock::duration age_max) {
        const auto now = Clock::now();
        const auto lists = coverage.lists();
        show_changes(cache.end([&](const Subject& subject, Clock::time_point asked_at) {
            const bool is_awaited = subject.kind == Kind::service && interest.is_wanted(subject) &&
                                    lists->knows(subject.name) &&
                                    !lists->services->contains_any_case(subject.name);
            return now - asked_at >= age_max && !is_awaited;
        }));
    }

    void expire_shown() {
        expire_excerpts(excerpt_shown);
        if (cache.size() > 0) expiring.wake_after(excerpt_fresh);
    }

    // ---- what is followed

    bool want(const Subject& subject) {
        if (subject.name.size() > subject_bytes_max) return true;
        if (!interest.want(subject, Clock::now())) {
            over_limit.add();
            return false;
        }
        choose(subject);
        if (subject.kind == Kind::service)
            for (const auto& view : cache.find_service(subject.name))
                if (const auto here = narrow(view, catalog::Scope::home)) chosen.assume(here);
        return true;
    }

    void choose(const Subject& subject) {
        wanted.set(interest.size());
        const bool is_wanted = interest.is_wanted(subject);
        if (subject.kind == Kind::service)
            return chosen.want_service(subject.name, is_wanted || own.contains(subject.name));
        // Znodes have their case. A node that is followed already, or cached, tells it.
        for (const auto& name : spellings_of_node(subject.name))
            chosen.want_node(name, is_wanted || name == options.node || servers.contains(name));
    }

    [[nodiscard]] std::vector<std::string> spellings_of_node(const std::string& name) const {
        auto all = cache.spellings_of_node(name);
        for (const auto followed : coverage.lists()->nodes->spellings(name))
            all.emplace_back(followed);
        return all;
    }

    void follow_own(std::set<std::string> now) {
        std::set<std::string> folded;
        for (const auto& name : now) folded.insert(fold_case(name));
        now = std::exchange(own, std::move(folded));
        now.insert(own.begin(), own.end());
        for (const auto& name : now) choose({Kind::service, name});
    }

    void give_up_unused() {
        if (!is_connected) return;
        const auto now = Clock::now();
        // A service of this host stays after its deregistration if clients ask for it.
        for (const auto& name : own)
            if (coverage.is_in_demand(name)) interest.want({Kind::service, name}, now);
        const auto is_used = [this](const auto& one) {
            return coverage.is_in_demand(one.name) ||
                   (one.kind == Kind::service && is_kept(one.name));
        };
        for (const auto& subject : interest.expire(now, is_used)) choose(subject);
        coverage.forget_demand();
        follow_own(own_services());
    }

    void note_servers(const catalog::Publication& publication) {
        for (const auto& change : publication.nodes) {
            const auto& node = change.either().record;
            if (node.raft_id.empty()) continue;
            if (change.before) std::erase(server_addresses, change.before->record.address);
            if (change.after) server_addresses.push_back(change.after->record.address);
        }
    }

    [[nodiscard]] bool has_written() const {
        return Clock::now() < written_at.load() + write_recent;
    }

    boost::asio::io_context& io;
    catalog::Catalog& catalog;
    catalog::ChosenPart& chosen;
    const FollowingOptions options;
    std::function<std::set<std::string>()> own_services = [] { return std::set<std::string>(); };
    std::function<bool(const std::string&)> is_kept = [](const auto&) { return false; };
    std::vector<catalog::CatalogSubscriber> faces;
    Coverage coverage;
    Interest interest;
    ExcerptCache cache{coverage};
    std::set<std::string> own;      // services of this host, in lower case
    std::set<std::string> servers;  // their nodes
    std::vector<std::string> server_addresses;
    std::map<Subject, std::shared_ptr<Answered>> questions;
    std::deque<Subject> unasked;
    std::size_t requests = 0;
    std::atomic<Clock::time_point> written_at{};
    bool is_synced = false;
    bool is_connected = false;
    bool has_failed = false;  // the last request to the servers

    coord::MetricSet metrics;
    coord::Gauge wanted{metrics,
                        "roster_following_wanted",
                        "Services and nodes that are followed because they were asked for."};
    coord::Gauge cache_size{
        metrics, "roster_following_borrowed", "Answers of servers that this agent keeps now."};
    coord::Counter asked{
        metrics, "roster_following_asked_total", "Queries sent to a server's agent."};
    coord::Counter failures{
        metrics, "roster_following_failures_total", "Queries that no server's agent answered."};
    coord::Counter refused{metrics,
                           "roster_following_refused_total",
                           "Queries refused because too many were waiting."};
    coord::Counter over_limit{
        metrics,
        "roster_following_over_limit_total",
        "Queries for a name that catalog.follow_max kept from being followed."};

    const Clock::duration sweep_every = options.config.keep / sweeps_in_keep;
    coord::Loop sweeping{io, "sweep", {.every = sweep_every}, [this] { give_up_unused(); }};
    coord::Loop expiring{io, "excerpts", {}, [this] { expire_shown(); }};
};

Following::Following(boost::asio::io_context& io,
                     catalog::Catalog& catalog,
                     FollowingOptions options) {
    assert(catalog.chosen() != nullptr);
    state_ = std::make_shared<State>(io, catalog, std::move(options));
}

Following::~Following() { stop(); }

void Following::show_to(catalog::CatalogSubscriber face) {
    state_->faces.push_back(std::move(face));
}

void Following::restore(const catalog::SavedCatalog& saved, const catalog::Publication& restored) {
    auto& state = *state_;
    state.is_synced = true;
    state.cache.merge(restored);
    state.coverage.add_new(restored);
    state.note_servers(restored);
    for (const auto& subject : state.interest.restore(saved.asked, Clock::now()))
        state.choose(subject);
}

void Following::save(catalog::SavedCatalog& to) const {
    to.asked = state_->interest.save(Clock::now());
}

void Following::keep(std::function<std::set<std::string>()> own_services,
                     std::function<bool(const std::string& service)> is_kept) {
    state_->own_services = std::move(own_services);
    state_->is_kept = std::move(is_kept);
}

void Following::start() {
    state_->chosen.want_node(state_->options.node, true);
    state_->sweeping.start_asleep();
    state_->sweeping.wake_after(state_->sweep_every);
}

void Following::stop() {
    state_->expiring.stop();
    state_->sweeping.stop();
    for (const auto& [subject, question] : std::exchange(state_->questions, {}))
        question->set(false);
}

void Following::publish(const catalog::Publication& publication) {
    auto& state = *state_;
    state.is_synced = publication.synced;
    state.is_connected = publication.connected;
    state.note_servers(publication);
    state.coverage.remove_gone(publication);
    state.show(state.cache.merge(publication));
    state.coverage.add_new(publication);
    for (const auto& change : publication.services)
        if (!change.before) state.answer({Kind::service, change.after->name}, true);
}

void Following::publish(const bulletins::Bulletins& bulletins) {
    auto& state = *state_;
    std::set<std::string> now;
    for (const auto& server : bulletins.core.servers) now.insert(server.node);
    for (const auto& name : now) state.chosen.want_node(name, true);
    for (const auto& name : std::exchange(state.servers, now))
        if (!now.contains(name)) state.choose({Kind::node, name});
}

coord::Task<Known> Following::know(Subject subject, Keep keep) {
    const auto state = state_;
    co_return co_await state->know(std::move(subject), keep);
}

coord::Task<bool> Following::read(std::string service) {
    const auto state = state_;
    const Subject subject(Kind::service, service);
    const auto known = co_await state->know(subject, Keep::followed);
    if (known == Known::too_many) co_return false;
    const auto index = static_cast<coord::Zxid>(state->catalog.index());
    const auto reached = co_await state->catalog.reached_with_sites(index, question_patience);
    co_return reached.has_value();
}

void Following::follow_own(std::string_view path) {
    if (!path.starts_with(services_root)) return;
    const auto below = path.substr(services_root.size() + 1);
    const auto name = read_component(below.substr(0, below.find('/')));
    if (name && state_->own.insert(fold_case(*name)).second) state_->choose({Kind::service, *name});
}

void Following::follow_sinks(const std::vector<config::SinkConfig>& sinks) {
    auto patterns = state_->options.config.always;
    patterns.emplace_back(servers_service);
    for (const auto& sink : sinks)
        patterns.insert(patterns.end(), sink.services.begin(), sink.services.end());
    state_->chosen.want_patterns(std::move(patterns));
}

coord::Task<bool> Following::read_for(std::vector<config::SinkConfig> now,
                                      std::vector<config::SinkConfig> next) {
    next.insert(next.end(), now.begin(), now.end());
    follow_sinks(next);
    auto& catalog = state_->catalog;
    const auto reached = co_await catalog.reached_with_sites(
        static_cast<coord::Zxid>(catalog.index()), sinks_patience);
    if (!reached) follow_sinks(now);
    co_return reached.has_value();
}

void Following::note_write() { state_->written_at = Clock::now(); }

bool Following::has_written() const { return state_->has_written(); }

const Coverage& Following::coverage() const { return state_->coverage; }

std::vector<coord::Metric> Following::metrics() const { return state_->metrics.read(); }

}  // namespace agent::following
