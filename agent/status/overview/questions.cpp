#include "agent/status/overview/questions.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/field_reader.hpp"
#include "agent/base/net/server_link.hpp"
#include "coord/base/encoding.hpp"
#include "coord/recipe/reconciler.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

namespace agent::overview {
namespace {

using std::chrono_literals::operator""ms;

constexpr std::chrono::milliseconds answered_within{1500};
constexpr std::chrono::milliseconds passed_on_within{2500};
constexpr std::size_t questions_bytes_max = 512U << 10U;
constexpr std::size_t envelope_bytes_max = 256;  // a question's id, and where to answer
constexpr std::size_t answers_bytes_max = 16U << 20U;
constexpr int ok = 200;

template <class Noun>
std::string write_fields(const Noun& noun) {
    return boost::json::serialize(fields_json(noun, &Keys::znode));
}

template <class Noun>
Parsed<Noun> read_limited(std::string_view json, std::size_t bytes_max) {
    if (json.size() > bytes_max) return {std::nullopt, "it is too large"};
    return decode_fields<Noun>(json);
}

net::HttpRequest make_put(std::string target, std::string body, std::chrono::milliseconds timeout) {
    net::HttpRequest request;
    request.method = "PUT";
    request.url = std::move(target);
    request.body = std::move(body);
    request.timeout = timeout;
    request.body_bytes_max = answers_bytes_max;
    request.is_repeatable = true;
    return request;
}

}  // namespace

std::string encode(const OpenQuestions& questions) { return write_fields(questions); }
std::string encode(const Question& question) { return write_fields(question); }
std::string encode(const Answers& answers) { return write_fields(answers); }

Parsed<OpenQuestions> decode_questions(std::string_view json) {
    return read_limited<OpenQuestions>(json, questions_bytes_max);
}
Parsed<Question> decode_question(std::string_view json) {
    return read_limited<Question>(json, questions_bytes_max);
}
Parsed<Answers> decode_answers(std::string_view json) {
    return read_limited<Answers>(json, answers_bytes_max);
}

struct Questions::State : std::enable_shared_from_this<State> {
    struct Open {
        explicit Open(boost::asio::io_context& io) : over(io) {}

        std::set<std::string, std::less<>> missing;
        Question asked;  // without its hosts
        std::vector<HostFacts> facts;
        boost::asio::steady_timer over;  // ends with the last answer
    };

    State(coord::Client& client, QuestionsOptions given)
        : io(client.io()),
          options(std::move(given)),
          path(std::string(asks_root) + "/" + escape_component(options.node)),
          link(io, {.certificate = options.certificate, .joined = options.servers}),
          writer(
              io, client, {}, [this](const auto&) { return wanted(); }, [](const auto&) {}),
          cache(client,
                std::string(asks_root),
                1,
                {.put = [this](const auto& znode) { take_questions(znode); },
                 .removed = [this](auto from, auto) { answered.erase(std::string(from)); },
                 .settled = [](auto) {}}) {
        if (!options.at.empty()) writer.restored(path);
    }

    // ---- asking

    [[nodiscard]] std::optional<std::string> wanted() const {
        OpenQuestions all{.at = options.at};
        for (const auto& [id, question] : open) {
            auto& one = all.open.emplace_back(question->asked);
            one.id = id;
            one.hosts = {question->missing.begin(), question->missing.end()};
        }
        return all.open.empty() ? std::nullopt : std::optional(encode(all));
    }

    coord::Task<Answers> ask(Question question) {
        auto& hosts = question.hosts;
        Answers answers;
        const auto own = std::find(hosts.begin(), hosts.end(), options.node);
        if (own != hosts.end()) {
            hosts.erase(own);
            answers.facts.push_back(co_await ask_here(question));
        }
        if (hosts.empty()) co_return answers;
        Answers others;
        if (!options.certificate)
            others.why =
                "hosts can be asked only in a cluster that was created with 'roster invite'";
        else if (hosts.size() > hosts_asked_max)
            others.why = "only " + std::to_string(hosts_asked_max) + " hosts can be asked at once";
        else if (!options.at.empty())
            others = co_await ask_others(std::move(question));
        else
            others = co_await pass_on(std::move(question));
        std::move(others.facts.begin(), others.facts.end(), std::back_inserter(answers.facts));
        answers.why = std::move(others.why);
        co_return answers;
    }

    coord::Task<Answers> ask_others(Question asked_for) {
        // Hosts would read none of the questions in a znode that is too large.
        const auto bytes = encode(asked_for).size() + envelope_bytes_max;
        if (bytes > questions_bytes_max)
            co_return Answers{{}, "the service has too many instances to ask other hosts"};
        if (open.size() >= open_questions_max ||
            bytes + wanted().value_or("").size() > questions_bytes_max)
            co_return Answers{{}, "too many requests to other hosts are in progress: try again"};
        const auto question = std::make_shared<Open>(io);
        question->missing = {asked_for.hosts.begin(), asked_for.hosts.end()};
        asked_for.hosts.clear();
        question->asked = std::move(asked_for);
        // Hosts remember the last number that they have answered, also of an earlier process.
        last = std::max(last + 1, options.clock_ms());
        const auto id = std::to_string(last);
        open.emplace(id, question);
        asked.add();
        writer.changed(path);
        question->over.expires_after(answered_within);
        co_await question->over.async_wait(coord::use_tuple);
        open.erase(id);
        if (!is_stopped) writer.changed(path);
        Answers answers{std::move(question->facts), {}};
        if (!question->missing.empty()) {
            answers.why = "no answer within " + std::to_string(answered_within / 1ms) + " ms from";
            for (const auto& host : question->missing) answers.why += " " + host;
        }
        co_return answers;
    }

    coord::Task<Answers> pass_on(Question question) {
        auto request = make_put("/v1/roster/questions", encode(question), passed_on_within);
        const net::ServerLink::IsUseless is_refusal = [](const auto& reply) {
            return reply.status != ok;
        };
        const std::vector<std::string> present;
        const auto reply = co_await link.send(std::move(request), present, is_refusal);
        if (const auto* failure = std::get_if<net::HttpFailure>(&reply))
            co_return Answers{{}, failure->message};
        auto read = decode_answers(std::get<net::HttpReply>(reply).body);
        if (!read.value) co_return Answers{{}, read.error};
        co_return std::move(*read.value);
    }

    bool take(const std::string& id, std::string_view host, HostFacts facts) {
        const auto found = open.find(id);
        if (found == open.end() || facts.node != host) return false;
        auto& question = *found->second;
        const auto missing = question.missing.find(host);
        if (missing == question.missing.end()) return false;
        question.missing.erase(missing);
        question.facts.push_back(std::move(facts));
        if (question.missing.empty()) question.over.cancel();
        return true;
    }

    // ---- answering

    coord::Task<HostFacts> ask_here(Question question) const {
        auto facts = co_await options.ask_here(std::move(question.clients_of));
        if (!question.lookups_of.empty() && options.find_lookups)
            facts.lookups = options.find_lookups(question.lookups_of);
        co_return facts;
    }

    void take_questions(const coord::CachedZnode& znode) {
        const auto read = decode_questions(znode.data);
        if (!read.value || !options.certificate || is_stopped || znode.path == path) return;
        for (const auto& question : read.value->open) {
            const auto& [id, hosts, clients_of, lookups_of] = question;
            if (std::find(hosts.begin(), hosts.end(), options.node) == hosts.end()) continue;
            auto& last_answered = answered[znode.path];
            if (id.size() < last_answered.size() || id <= last_answered) continue;
            last_answered = id;
            coord::spawn(io, "answer", answer(shared_from_this(), read.value->at, question));
        }
    }

    static coord::Task<void>
    answer(std::shared_ptr<State> self, std::string at, Question question) {
        const auto facts = co_await self->ask_here(question);
        // The question may be over by now: then its sender has reported that there was no answer.
        auto request = make_put("/v1/roster/answers/" + coord::percent_encode(question.id),
                                encode(facts),
                                answered_within);
        co_await self->link.send_to(at, std::move(request));
        self->told.add();
    }

    boost::asio::io_context& io;
    const QuestionsOptions options;
    const std::string path;
    net::ServerLink link;
    std::map<std::string, std::shared_ptr<Open>> open;  // by id
    std::int64_t last = 0;
    std::map<std::string, std::string> answered;  // the last id, by the znode of who asked
    bool is_stopped = false;
    coord::MetricSet metrics;
    coord::Counter asked{
        metrics, "roster_host_questions_total", "Questions to hosts that this server has asked."};
    coord::Counter told{
        metrics, "roster_host_answers_total", "Questions of servers that this host has answered."};
    coord::Reconciler writer;
    coord::TreeCache cache;
};

Questions::Questions(coord::Client& client, QuestionsOptions options)
    : state_(std::make_shared<State>(client, std::move(options))) {}
Questions::~Questions() { stop(); }

// Without certificates, no host can ask.
void Questions::start() {
    if (state_->options.certificate) state_->cache.start();
}

void Questions::stop() {
    if (std::exchange(state_->is_stopped, true)) return;
    for (const auto& [id, question] : state_->open) question->over.cancel();
    state_->cache.stop();
    state_->writer.stop();
}

void Questions::on_session_state(coord::SessionState state) {
    state_->writer.on_session_state(state);
}

coord::Task<Answers> Questions::ask(Question question) {
    const auto state = state_;
    co_return co_await state->ask(std::move(question));
}

bool Questions::take(const std::string& id, std::string_view host, HostFacts facts) {
    return state_->take(id, host, std::move(facts));
}

std::vector<coord::Metric> Questions::metrics() const { return state_->metrics.read(); }

}  // namespace agent::overview
