#include "modules/fleet/shares/worker_request.hpp"

#include "tests/modules/fleet/shares/with_core.hpp"

namespace agent::shares {
namespace {

class ShareWorkerRequest : public WithCore {
protected:
    WorkerReply enter() { return run(serve_worker(io, options(), {{"index", 2}})).value(); }
    coord::Result<WorkerReply> ask(const WorkerReply& last, Work work, bool leaves = false) {
        return run(serve_worker(io, options(), {{"index"}, last.ticket, std::move(work), leaves}));
    }
};

TEST_F(ShareWorkerRequest, a_ticket_is_read_again_and_other_texts_are_not) {
    const auto text = format(enter().ticket);

    EXPECT_EQ(format(parse_ticket(text).value()), text);
    for (const auto& wrong : {std::string(), text + "0", text.substr(1), "x" + text.substr(1)})
        EXPECT_FALSE(parse_ticket(wrong)) << wrong;
}

TEST_F(ShareWorkerRequest, a_late_copy_of_a_request_releases_nothing) {
    const auto first = enter();
    const auto second = ask(first, {.running = {0, 1}}).value();
    EXPECT_EQ(second.assignment.fences, first.assignment.fences);
    auto& other = join(2);

    const auto late = ask(first, {}).value();
    EXPECT_THAT(step(other), testing::IsEmpty());

    EXPECT_TRUE(ask(late, {.running = {0}}));
    EXPECT_THAT(step(other), testing::ElementsAre(1));
}

TEST_F(ShareWorkerRequest, a_ticket_ends_with_its_worker_and_needs_its_password) {
    const auto first = enter();
    auto guessed = first;
    guessed.ticket.session.password = {};

    EXPECT_EQ(ask(guessed, {}).error(), coord::Errc::no_node);
    EXPECT_TRUE(ask(first, {}, true));
    EXPECT_EQ(ask(first, {}).error(), coord::Errc::no_node);
}

}  // namespace
}  // namespace agent::shares
