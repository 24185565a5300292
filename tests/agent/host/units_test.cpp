#include "agent/host/units.hpp"

#include <gtest/gtest.h>

namespace {

// tests/system/units_test.py follows the units of a real systemd.
TEST(Units, a_unit_is_asked_for_only_on_a_bus) {
    boost::asio::io_context io;
    agent::host::Units units(io, {});

    units.look_at("web.service");

    EXPECT_EQ(io.run(), 0U);
}

}  // namespace
