// What the xDS server reads from a client: HTTP/2 on a connection, or the requests of one stream.

#include "tests/fuzz/fuzz_input.hpp"
#include "tests/support/xds_streams.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

namespace {

namespace xds = agent::xds;

// Something happens between two pieces of the input.
void change(support::XdsScene& scene, std::uint8_t what) {
    static const auto host = support::make_node("h1", "10.0.0.1");
    if ((what & 1U) != 0)
        scene.set("web",
                  {{.node = host, .tags = {"a.b"}, .draining = (what & 2U) != 0},
                   {.node = host, .port = what}});
    if ((what & 4U) != 0) {
        scene.forbidden = scene.forbidden == "web" ? "" : "web";
        for (auto* const stream : scene.context.streams) stream->on_rights_changed();
    }
    scene.now += std::chrono::seconds(what >> 3U);
    const auto reports = scene.review().reports;
    fuzz::expect(agent::sinks::decode_host_report(encode(reports)).value == reports);
}

void feed_connection(support::XdsScene& scene, fuzz::Input& input) {
    const auto make_call = [&](auto wake) {
        return std::make_unique<xds::Stream>(scene.context, scene.client, std::move(wake));
    };
    xds::GrpcSession session({"/", scene.client.account, make_call, [] {}, [](const auto&) {}});
    fuzz::expect(session.receive("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
    for (std::uint8_t what = 0; !input.empty(); what += 37) {
        std::string out;
        if (!session.receive(input.take(61)) || !session.send(out, 100)) return;
        change(scene, what);
    }
}

void feed_stream(support::XdsScene& scene, fuzz::Input& input) {
    xds::Stream stream(scene.context, scene.client, [] {});
    while (!input.empty() && !stream.receive(input.take(input.byte()))) {
        change(scene, input.byte());
        for (std::size_t count = 0; stream.next_message(); ++count)
            fuzz::expect(count < xds::resource_type_count);
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::Input input(bytes, size);
    support::XdsScene scene;
    if (input.byte() % 2 == 0)
        feed_connection(scene, input);
    else
        feed_stream(scene, input);
    fuzz::expect(*scene.client.account.own == xds::Amounts() && scene.lists.services().empty());
    return 0;
}
