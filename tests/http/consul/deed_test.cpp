#include "http/consul/deed.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using agent::journal::Subject;

Request request_to(std::string method, std::string path, std::string parameter = "") {
    Request request_to;
    request_to.method = std::move(method);
    request_to.target.path = std::move(path);
    request_to.parameter = std::move(parameter);
    return request_to;
}

TEST(Deed, says_what_was_done_to_what) {
    auto drain = request_to("PUT", "/v1/roster/drain/web-1", "web-1");
    drain.target.query = {{"node", "host2"}, {"reason", "new disk"}, {"token", "secret"}};

    const auto deed = name_deed(drain);

    EXPECT_EQ(deed.kind, Subject::instance);
    EXPECT_EQ(deed.what, "drained");
    EXPECT_EQ(deed.instance, "web-1");
    EXPECT_EQ(deed.host, "host2");
    EXPECT_EQ(deed.why, "new disk");
    EXPECT_EQ(deed.request, "PUT /v1/roster/drain/web-1?node=host2&reason=new disk");
}

TEST(Deed, knows_the_end_of_a_maintenance_and_another_spelling_of_put) {
    auto off = request_to("POST", "/v1/agent/maintenance");
    off.target.query = {{"enable", "false"}};

    EXPECT_EQ(name_deed(off).what, "undrained");
    EXPECT_EQ(name_deed(off).kind, Subject::host);
}

TEST(Deed, is_about_the_cluster_if_it_has_no_word) {
    const auto deed = name_deed(request_to("PUT", "/v1/something/new"));

    EXPECT_EQ(deed.kind, Subject::cluster);
    EXPECT_EQ(deed.what, "");
    EXPECT_EQ(deed.request, "PUT /v1/something/new");
}

TEST(Deed, names_the_last_change_of_each_key_and_a_large_prefix_once) {
    using Verb = agent::consul::KvVerb;
    agent::keys::KvEntries before;
    const auto add = [&](const std::string& key) {
        before[key] = std::make_shared<agent::keys::KvEntry>(
            agent::keys::KvEntry{.key = key, .value = "old", .session = "s"});
    };
    for (const auto* key : {"few/a", "held", "ttl"}) add(key);
    for (std::size_t i = 0; i <= keys_named_max; ++i) add("many/" + std::to_string(i));
    const std::vector<agent::consul::KvOperation> operations{{Verb::get, "held"},
                                                             {Verb::lock, "held", "old", 0, 0, "s"},
                                                             {Verb::remove, "missing"},
                                                             {Verb::unlock, "ttl", "", 0, 0, "s"},
                                                             {Verb::lock, "ttl", "x", 0, 0, "t"},
                                                             {Verb::set, "few/new"},
                                                             {Verb::remove_tree, "few/"},
                                                             {Verb::remove_tree, "many/"}};

    std::string lines;
    for (const auto& one : name_key_changes({}, operations, before))
        lines += one.key + "|" + one.what + "|" + one.from + "|" + one.to + "|" + one.why + "\n";

    EXPECT_EQ(lines,
              "many/|removed by prefix|||101 keys\n"
              "few/a|removed|3 bytes||with the prefix few/\n"
              "ttl|set|3 bytes|1 byte|held by a session\n");
}

}  // namespace
}  // namespace http
