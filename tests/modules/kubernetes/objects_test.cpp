#include "modules/kubernetes/objects.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace {

using agent::kubernetes::parse_page;
using agent::kubernetes::parse_watch_event;
using agent::kubernetes::WatchEvent;

TEST(KubernetesObjects, a_page_has_slices_services_or_nodes) {
    const auto page = parse_page(R"({"metadata":{"resourceVersion":"7","continue":"more"},"items":[
        {"metadata":{"name":"web-x","namespace":"shop","labels":{"roster.name":"","app":"a"}},
         "ports":[{"name":"http","port":80},{"port":99999}],
         "endpoints":[{"addresses":["10.0.0.2"],"conditions":{},"targetRef":{"name":"p"}}]},
        {"metadata":{"name":"web"},"spec":{"ports":[{"name":"http","port":80,"nodePort":30080}]}},
        {"metadata":{"name":"n"},"status":{"addresses":[{"type":"Hostname","address":"n"},
                                                        {"type":"InternalIP","address":"10.1.0.1"}]}}
        ]})")
                          .value.value();

    EXPECT_EQ(page.version, "7");
    EXPECT_EQ(page.next, "more");
    const auto& slice = page.objects.at(0);
    EXPECT_EQ(slice.key(), "shop/web-x");
    EXPECT_EQ(slice.labels.size(), 1U);
    EXPECT_EQ(slice.ports.at(1).number, 0);
    EXPECT_EQ(slice.endpoints, (std::vector<agent::kubernetes::Endpoint>{{"p", "10.0.0.2"}}));
    EXPECT_EQ(page.objects.at(1).ports.at(0).number, 30080);
    EXPECT_EQ(page.objects.at(2).address, "10.1.0.1");
}

// An empty list would remove all instances.
TEST(KubernetesObjects, another_reply_is_no_empty_list) {
    for (const auto* text : {"{}", "[]", "<html>", R"({"kind":"Status","metadata":{}})"})
        EXPECT_FALSE(parse_page(text).value) << text;
}

TEST(KubernetesObjects, an_event_is_a_change_a_bookmark_or_an_error) {
    const auto error = parse_watch_event(
        R"({"type":"ERROR","object":{"status":"Failure","code":410,"message":"too old"}})");
    const auto bookmark =
        parse_watch_event(R"({"type":"BOOKMARK","object":{"metadata":{"resourceVersion":"9"}}})");
    const auto removal = parse_watch_event(
        R"({"type":"DELETED","object":{"metadata":{"name":"a","resourceVersion":"10"}}})");

    EXPECT_EQ(error.value.value().code, 410);
    EXPECT_EQ(bookmark.value.value().version, "9");
    EXPECT_EQ(removal.value.value().kind, WatchEvent::Kind::removed);
    EXPECT_FALSE(parse_watch_event(R"({"type":"OTHER"})").value);
}

}  // namespace
