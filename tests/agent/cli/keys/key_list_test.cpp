#include "agent/cli/keys/key_list.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

using agent::cli::KeyListReader;
using agent::cli::ListedKey;

TEST(KeyList, a_list_is_read_in_pieces_of_any_size) {
    const std::vector<ListedKey> keys{{R"(a"}{\)", std::string("\0\xff", 2), ~0ULL}, {"b/", ""}};
    const auto text = "[" + format_listed_key(keys[0]) + ",\n" + format_listed_key(keys[1]) + "]\n";
    for (std::size_t size = 1; size <= text.size(); ++size) {
        KeyListReader reader;
        std::vector<ListedKey> read;
        for (std::size_t at = 0; at < text.size(); at += size)
            reader.read(std::string_view(text).substr(at, size),
                        [&](ListedKey key) { read.push_back(std::move(key)); });
        reader.finish();

        EXPECT_EQ(reader.error(), "");
        EXPECT_EQ(read, keys);
    }
}

TEST(KeyList, an_entry_without_an_end_is_not_kept) {
    KeyListReader reader;
    reader.read("[\n{\"key\": \"" + std::string(agent::cli::key_entry_bytes_max, 'a'), {});

    EXPECT_EQ(reader.error(), "line 2: the entry exceeds 16 MiB");
}

}  // namespace
