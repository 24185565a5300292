#include "modules/fleet/routes/progress.hpp"

#include "agent/base/config/spelling.hpp"
#include "agent/base/model/field_reader.hpp"
#include "http/server/api.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "modules/fleet/jobs/job_engine.hpp"
#include "modules/fleet/jobs/own_progress.hpp"

#include <algorithm>
#include <limits>

namespace http::fleet {
namespace {

struct ProgressBody {
    agent::jobs::Progress progress;
    agent::jobs::Liveness liveness;
    bool is_only_result = false;  // for the progress that is there
};

ProgressBody read_progress_body(const agent::JsonReader& in) {
    using agent::jobs::ProgressState;
    constexpr std::int64_t whole = 100;
    ProgressBody body;
    auto& [state, percent, text] = body.progress;
    percent = static_cast<unsigned>(in.number("Percent", 0, whole));
    text = in.text("Text");
    if (const auto* given = in.find("State")) agent::read_value(in, "State", *given, state);
    if (const auto* ttl = in.find("TTL")) agent::read_value(in, "TTL", *ttl, body.liveness.ttl);
    body.liveness.process = static_cast<int>(in.number("PID", 0, std::numeric_limits<int>::max()));
    body.is_only_result = !in.has("Percent");
    if (body.is_only_result && state == ProgressState::running)
        in.wrong("Percent", "a number from 0 to 100");
    if (body.is_only_result && (!text.empty() || in.has("TTL")))
        in.wrong("Percent", "given together with Text or TTL");
    if (percent == whole && state == ProgressState::running) state = ProgressState::done;
    return body;
}

// `body` is a JSON object.
std::string find_unknown_field(const std::string& body) {
    const std::vector<std::string_view> known{"Percent", "Text", "State", "TTL", "PID"};
    const auto value = json::parse(body);
    for (const auto& member : value.as_object()) {
        const std::string_view key = member.key();
        if (std::find(known.begin(), known.end(), key) == known.end())
            return "unknown field \"" + shown(key) + "\"" +
                   agent::config::suggestion(shown(key), known);
    }
    return {};
}

// `job`: the job whose progress it is; 0: none.
coord::Task<Response>
keep_progress(Api& api, const Request& request, std::string name, agent::jobs::Number job) {
    if (name.empty() || name.size() > agent::jobs::progress_name_bytes_max)
        co_return plain(400,
                        "Progress needs a name of 1 to " +
                            std::to_string(agent::jobs::progress_name_bytes_max) + " bytes");
    auto read = agent::decode_json<ProgressBody>(request.body, read_progress_body);
    if (read.value) read.error = find_unknown_field(request.body);
    if (!read.error.empty()) co_return plain(400, "Invalid progress: " + read.error);
    // In a container or on another host, the number means another process.
    const auto& caller = request.principal->caller;
    if (!caller.place || caller.place->is_contained) read.value->liveness.process = 0;
    std::function<coord::Task<Response>()> work =
        [&engine = parts_of(api).job_engine, request, name, job, body = std::move(*read.value)]()
        -> coord::Task<Response> {
        if (job != 0 && !engine.is_performing(job))
            co_return plain(404, "This host does not run job " + std::to_string(job));
        auto& all = engine.progress();
        if (body.is_only_result && !all.end(name, body.progress.state, body.liveness.process))
            co_return plain(404, "No progress of this name is running on this host");
        if (!body.is_only_result && !all.put(name, body.progress, body.liveness))
            co_return plain(429, "Limit reached: " + all.describe_limit());
        co_return reply(request, json::value(true));
    };
    co_return co_await on_agent(api, std::move(work));
}

}  // namespace

coord::Task<Response> put_progress(Api& api, const Request& request) {
    return keep_progress(api, request, request.parameter, 0);
}

coord::Task<Response> put_job_progress(Api& api, const Request& request) {
    const auto job = agent::jobs::parse_number(request.parameter);
    if (!job || !request.principal->caller.address.empty())
        co_return plain(404,
                        "Names that begin with job/ are for the commands of jobs on this host");
    co_return co_await keep_progress(
        api, request, std::string(agent::jobs::job_progress) + request.parameter, *job);
}

}  // namespace http::fleet
