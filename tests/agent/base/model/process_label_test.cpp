#include "agent/base/model/process_label.hpp"

#include <gtest/gtest.h>

#include <unistd.h>

namespace agent {
namespace {

TEST(ProcessLabel, names_this_process_and_its_program) {
    const auto label = parse_label(encode(label_of({"rsync", "-a", "/srv"})));

    EXPECT_FALSE(label.host.empty());
    EXPECT_EQ(label.pid, ::getpid());
    EXPECT_EQ(format({"host1", 47, "backup", label.command}), "host1, pid 47: rsync -a /srv");
}

TEST(ProcessLabel, tells_what_other_clients_say_without_control_characters) {
    EXPECT_EQ(format(parse_label("10.0.0.1\x1b[2J")), "10.0.0.1\\u001b[2J");
    EXPECT_EQ(format(parse_label("")), "unknown");
    EXPECT_EQ(format(parse_label("{\"pid\":\"x\",\"host\":7}")), "unknown");
    EXPECT_EQ(format(parse_label(std::string(1000, 'x'))).size(), 200U);
}

}  // namespace
}  // namespace agent
