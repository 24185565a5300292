#include "agent/cli/console.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <sstream>

namespace {

TEST(Console, colours_are_only_used_where_there_are_any) {
    std::ostringstream out;
    const agent::cli::Console plain{out, out, false, {}};
    const agent::cli::Console terminal{out, out, true, {}};

    EXPECT_EQ(agent::cli::paint(plain, agent::cli::Colour::red, "x"), "x");
    agent::cli::PrintableStream(out, true) << agent::cli::paint_health(terminal, "passing") +
                                                  agent::cli::paint_health(terminal, "maintenance");
    EXPECT_EQ(out.str(), "\x1b[32mpassing\x1b[0m\x1b[31mmaintenance\x1b[0m");
}

TEST(Console, only_exact_output_can_steer_the_terminal) {
    std::ostringstream out;
    agent::cli::PrintableStream stream(out, true);

    stream << "\x1b[31m\xff" << '\r' << "\xffz\t" << 7 << '\n';
    agent::cli::exact(stream) << "\x1b\xff";

    EXPECT_EQ(out.str(), "\\u001b[31m\\xff\\r\\xffz\t7\n\x1b\xff");
}

TEST(Console, no_color_is_respected) {
    ::setenv("NO_COLOR", "1", 1);
    EXPECT_FALSE(agent::cli::standard_console().has_colours);
    ::unsetenv("NO_COLOR");
}

TEST(Console, a_time_has_milliseconds) {
    const auto text = agent::cli::format_time(1'700'000'000'007);

    EXPECT_EQ(text.size(), 12U);
    EXPECT_TRUE(text.ends_with(".007"));
}

}  // namespace
