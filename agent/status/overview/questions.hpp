#pragma once
// Asks hosts for their facts, when somebody looks. The question goes through the tree, because plain
// members listen on no port. The answer goes to the server that asked, over HTTP with the host's
// certificate, and never into the tree.
//
// Fed by:  http, for `roster members NODE` and `roster services NAME --clients`;
//          the questions of all servers in /roster/asks/<node>.
// Read by: http.
// Thread:  agent.
// Holds:   a question is open for a second and a half at most. Only a host that was asked can answer
//          it, once. Plain members pass questions on to a server.
// Fails:   Answers::why says why some hosts did not answer.

#include "agent/status/overview/host_facts.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/client/client.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

inline constexpr std::string_view asks_root = "/roster/asks";
inline constexpr std::size_t open_questions_max = 16;  // of each server
inline constexpr std::size_t hosts_asked_max = 1000;   // with one question

struct Question {
    std::string id = {};
    std::vector<std::string> hosts = {};
    std::vector<InstanceAddress> clients_of = {};  // empty: it asks for the other facts
    std::string lookups_of = {};                   // a service; may be empty

    bool operator==(const Question&) const = default;
};
// The content of /roster/asks/<node>: what its agent wants to know now.
struct OpenQuestions {
    std::string at = {};  // where to answer: "10.0.0.1:2281"
    std::vector<Question> open = {};

    bool operator==(const OpenQuestions&) const = default;
};
struct Answers {
    std::vector<HostFacts> facts = {};
    std::string why = {};  // if hosts are missing

    bool operator==(const Answers&) const = default;
};

constexpr auto fields_of(const Question*) {
    return std::tuple{
        Field{&Question::id, {.znode = "id"}},
        Field{&Question::hosts, {.znode = "hosts"}},
        Field{&Question::clients_of, {.znode = "clientsOf"}},
        Field{&Question::lookups_of, {.znode = "lookupsOf"}},
    };
}
constexpr auto fields_of(const OpenQuestions*) {
    return std::tuple{
        Field{&OpenQuestions::at, {.znode = "at"}},
        Field{&OpenQuestions::open, {.znode = "open"}},
    };
}
constexpr auto fields_of(const Answers*) {
    return std::tuple{
        Field{&Answers::facts, {.znode = "facts"}},
        Field{&Answers::why, {.znode = "why"}},
    };
}

std::string encode(const OpenQuestions& questions);
Parsed<OpenQuestions> decode_questions(std::string_view json);
std::string encode(const Question& question);
Parsed<Question> decode_question(std::string_view json);
std::string encode(const Answers& answers);
Parsed<Answers> decode_answers(std::string_view json);

struct QuestionsOptions {
    std::string node;
    std::function<std::int64_t()> clock_ms;  // milliseconds since 1970
    std::function<coord::Task<HostFacts>(std::vector<InstanceAddress> clients_of)> ask_here;
    // This host's certificate in the cluster; empty: it has none, and can only speak for itself.
    std::optional<coord::TlsOptions> certificate = {};
    std::string at = {};                    // where hosts can answer this server; empty: it is none
    std::vector<std::string> servers = {};  // that can ask instead: "10.0.0.1:2281"
    std::function<LastLookups(const std::string& service)> find_lookups = {};
};

class Questions {
public:
    Questions(coord::Client& client, QuestionsOptions options);
    ~Questions();
    Questions(const Questions&) = delete;
    Questions& operator=(const Questions&) = delete;

    void start();
    void stop();
    void on_session_state(coord::SessionState state);

    coord::Task<Answers> ask(Question question);  // needs no id
    // Takes the answer of `host`. Returns false if it was not asked that.
    bool take(const std::string& id, std::string_view host, HostFacts facts);

    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::overview
