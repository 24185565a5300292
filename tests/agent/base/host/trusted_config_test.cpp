#include "agent/base/host/trusted_config.hpp"

#include "agent/base/config/config.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <sys/stat.h>

namespace {

TEST(TrustedConfig, is_a_valid_file_that_others_cannot_change) {
    const coord::TemporaryDirectory folder;
    const auto file = folder / "roster.toml";
    const auto is_trusted = [&](const std::string& text, ::mode_t mode) {
        std::ofstream(file) << text;
        ::chmod(file.c_str(), mode);
        return agent::host::read_trusted_config(file).value.has_value();
    };

    EXPECT_TRUE(is_trusted("", 0644));
    EXPECT_FALSE(is_trusted("", 0666));
    EXPECT_FALSE(is_trusted("[[", 0644));
}

}  // namespace
