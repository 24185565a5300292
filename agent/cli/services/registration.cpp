#include "agent/cli/services/registration.hpp"

#include "agent/base/model/field_json.hpp"

namespace agent::cli {

std::string encode_registration(const ServiceDefinition& service) {
    auto to = consul_json(service);
    // In a registration, the name has another key than in replies.
    to.emplace("Name", std::move(to["Service"]));
    to.erase("Service");
    boost::json::array checks;
    for (const auto& check : service.checks) checks.push_back(fields_json(check, &Keys::consul));
    if (!checks.empty()) to.emplace("Checks", std::move(checks));
    return boost::json::serialize(to);
}

}  // namespace agent::cli
