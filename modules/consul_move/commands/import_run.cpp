// Tested by: tests/system/import_consul_test.py
#include "modules/consul_move/commands/import_run.hpp"

#include "modules/consul_move/commands/consul_items.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace agent::cli::consul_move {

boost::json::value ImportRun::fetch(Side side, const std::string& path, boost::json::kind kind) {
    if (failure_) return nullptr;
    const bool has_query = path.find('?') != std::string::npos;
    const auto result = side == Side::consul
                            ? consul.get(path + (has_query ? "&consistent" : "?consistent"))
                            : roster.get(path);
    if (const auto* failure = std::get_if<ApiFailure>(&result)) {
        fail(*failure);
        return nullptr;
    }
    const auto& reply = std::get<net::HttpReply>(result);
    // What is hidden would seem to be missing, and be overwritten.
    if (const std::string hidden(reply.find("X-Roster-Hidden")); !hidden.empty())
        fail({exit_failed, "in Roster, you lack the right to read all of: " + hidden});
    boost::system::error_code malformed;
    auto value = boost::json::parse(reply.body, malformed);
    const auto is_object = [](const auto& each) { return each.is_object(); };
    if (malformed || (!value.is_null() && value.kind() != kind) ||
        (value.is_array() && !std::ranges::all_of(value.get_array(), is_object)))
        fail({exit_failed,
              std::string("unexpected response of ") +
                  (side == Side::consul ? "Consul" : "Roster") + " to " +
                  path.substr(0, path.find('?'))});
    if (failure_) return nullptr;
    return value;
}

boost::json::value ImportRun::read(Side side, const std::string& path) {
    return fetch(side, path, boost::json::kind::object);
}

boost::json::array ImportRun::list(Side side, const std::string& path) {
    auto value = fetch(side, path, boost::json::kind::array);
    return value.is_array() ? std::move(value.get_array()) : boost::json::array();
}

bool ImportRun::settle(const ImportItem& item, const std::function<ApiResult()>& write) {
    if (failure_) return false;
    auto why = item.present ? name_differences(item.wanted, *item.present) : "";
    auto outcome = Imported::copied;
    if (item.present)
        outcome = report.mode().overwrites ? Imported::overwritten : Imported::different;
    if (item.present && why.empty()) outcome = Imported::same;
    if (outcome <= Imported::overwritten && item.writable.failed()) {
        outcome = Imported::refused;
        why = item.writable.why();
    }
    if (outcome <= Imported::overwritten && !report.mode().is_dry) {
        const auto result = write();
        if (const auto* failure = std::get_if<ApiFailure>(&result)) {
            if (!is_about_item(*failure)) fail(*failure);
            outcome = Imported::refused;
            why = failure->message;
        }
    }
    skip(outcome, item.name, why);
    return outcome <= Imported::same;
}

void ImportRun::skip(Imported outcome, const std::string& name, const std::string& why) {
    if (!failure_) report.count(outcome, name, why);
}

void ImportRun::fail(ApiFailure failure) {
    if (!failure_) failure_ = std::move(failure);
}

bool ImportRun::forget_wrong_name() {
    // Consul redirects a path with "//" or "..".
    if (!failure_ || (failure_->status != 400 && failure_->status != 301)) return false;
    failure_.reset();
    return true;
}

void ImportRun::end_step() {
    report.end();
    if (!failure_ || is_over_) return;
    report.fail(*failure_);
    is_over_ = failure_->code == exit_unreachable;
    if (!is_over_) failure_.reset();
}

}  // namespace agent::cli::consul_move
