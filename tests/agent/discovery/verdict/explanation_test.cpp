#include "agent/discovery/verdict/explanation.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::verdict {
namespace {

TEST(Explain, names_the_check_or_the_reason) {
    const auto host = support::make_node("host1", "10.0.0.1");
    auto service =
        *support::make_service("web", {{.node = host, .health = Health::critical}, {.node = host}});
    Check check;
    check.definition.id = "tcp";
    check.definition.service_id = "web-1";
    check.status = {Health::critical, "connection refused\nat last"};
    support::change_record(support::edit(service)->at(0),
                           [&](auto& record) { record.checks = {check}; });
    support::change_record(support::edit(service)->at(1),
                           [](auto& record) { record.drain = Drain{"kernel"}; });
    support::edit(service)->at(1).set(catalog::Reason::draining);

    const auto choices = select(service, {});

    EXPECT_EQ(explain(choices[0]), "check tcp: connection refused");
    EXPECT_EQ(explain(choices[1]), "kernel");
}

}  // namespace
}  // namespace agent::verdict
