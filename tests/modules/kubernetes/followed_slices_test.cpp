#include "modules/kubernetes/followed_slices.hpp"

#include "agent/base/model/service.hpp"
#include "modules/kubernetes/objects.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace {

using agent::kubernetes::FollowedSlices;
using agent::kubernetes::Object;
using agent::kubernetes::Resource;
using testing::ElementsAre;

Object slice_of_web() {
    return {.space = "shop",
            .name = "web-1",
            .labels = {{"roster.name", ""}, {"kubernetes.io/service-name", "web"}},
            .ports = {{"http", 8080}},
            .endpoints = {{"a", "10.0.0.2", "n1"},
                          {"b", "10.0.0.3", "n1", "", false},
                          {"c", "10.0.0.4", "n2", "", false, true}}};
}

std::vector<std::string> changes_of(FollowedSlices& followed) {
    std::vector<std::string> lines;
    for (const auto& [path, instance] : followed.take_changes()) {
        const auto begin = path.rfind('/') + 1;
        lines.push_back(path.substr(begin, path.rfind('@') - begin));
        if (!instance) continue;
        const auto& service = instance->service;
        lines.back() += " " + service.address + ":" + std::to_string(service.port);
        for (const auto& [tag, tagged] : service.tagged_addresses)
            lines.back() += " " + tagged.address;
        if (instance->drain) lines.back() += " drains";
    }
    return lines;
}

TEST(FollowedSlices, ready_pods_serve_terminating_ones_drain_and_only_changes_are_told) {
    FollowedSlices followed({});
    auto slice = slice_of_web();
    followed.put(Resource::slices, slice);
    EXPECT_THAT(changes_of(followed),
                ElementsAre("shop.web.a 10.0.0.2:8080", "shop.web.c 10.0.0.4:8080 drains"));
    slice.endpoints.pop_back();
    followed.replace(Resource::slices, {slice});
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.c"));
    followed.replace(Resource::slices, {});
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.a"));
}

TEST(FollowedSlices, a_pod_in_several_slices_is_one_instance) {
    FollowedSlices followed({});
    auto slice = slice_of_web();
    slice.endpoints.resize(1);
    followed.put(Resource::slices, slice);
    slice.name = "web-2";
    followed.put(Resource::slices, slice);
    slice.name = "web-0";
    slice.endpoints.front().address = "fd00::2";
    followed.put(Resource::slices, slice);
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.a 10.0.0.2:8080 fd00::2"));
    followed.remove(Resource::slices, "shop/web-1");
    EXPECT_THAT(changes_of(followed), ElementsAre());
}

TEST(FollowedSlices, with_node_ports_each_node_with_a_pod_is_an_instance) {
    FollowedSlices followed({.uses_node_ports = true});
    followed.put(Resource::slices, slice_of_web());
    followed.put(Resource::nodes, {.name = "n1", .address = "10.1.0.1"});
    followed.put(Resource::services, {.space = "shop", .name = "web", .ports = {{"http", 0}}});
    EXPECT_THAT(changes_of(followed), ElementsAre());
    EXPECT_EQ(followed.problems().at(0).name, "kubernetes_refused");
    followed.put(Resource::services, {.space = "shop", .name = "web", .ports = {{"http", 30080}}});
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.n1 10.1.0.1:30080"));
    followed.put(Resource::nodes, {.name = "n2", .address = "10.1.0.2"});
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.n2 10.1.0.2:30080 drains"));
    EXPECT_TRUE(followed.problems().empty());
}

TEST(FollowedSlices, only_a_service_without_ports_has_instances_without_one) {
    FollowedSlices followed({});
    auto slice = slice_of_web();
    slice.endpoints.resize(1);
    slice.ports = {{"http", 0}};
    followed.put(Resource::slices, slice);
    EXPECT_THAT(changes_of(followed), ElementsAre());
    slice.ports.clear();
    followed.put(Resource::slices, slice);
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.a 10.0.0.2:0"));
    slice.needs_port = true;
    followed.put(Resource::slices, slice);
    EXPECT_THAT(changes_of(followed), ElementsAre("shop.web.a"));
}

TEST(FollowedSlices, an_unclear_port_or_no_ready_pod_is_a_problem_until_it_is_mended) {
    FollowedSlices followed({});
    auto slice = slice_of_web();
    const auto problem = [&] {
        followed.put(Resource::slices, slice);
        followed.take_changes();
        return followed.problems().empty() ? "" : followed.problems().front().name;
    };
    slice.ports.push_back({"metrics", 9090});
    EXPECT_EQ(problem(), "kubernetes_refused");
    slice.labels["roster.port"] = "80";
    EXPECT_EQ(problem(), "kubernetes_refused");
    slice.labels["roster.port"] = "9090";
    EXPECT_EQ(problem(), "");
    slice.labels["roster.expect"] = "many";
    EXPECT_EQ(problem(), "kubernetes_left_out");
    slice.labels.erase("roster.expect");
    slice.endpoints.front().is_ready = false;
    EXPECT_EQ(problem(), "kubernetes_not_ready");
    slice.endpoints.clear();
    EXPECT_EQ(problem(), "kubernetes_empty");
}

}  // namespace
