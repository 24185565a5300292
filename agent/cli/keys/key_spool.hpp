#pragma once
// Keeps a list of keys in a temporary file without a name. So all of it is known to be valid before
// the first key is used, and its sender does not wait for whoever takes the keys.
//
// Fed by:  kv export, kv import and import consul, with a reply or a file.
// Thread:  main's.
// Fails:   an error message.

#include "agent/cli/api_client.hpp"
#include "agent/cli/keys/key_list.hpp"

#include <cstddef>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace agent::cli {

class KeySpool {
public:
    explicit KeySpool(KeySource source) : reader_(source) {}

    // Returns false after an error.
    bool add(std::string_view piece);
    // Call it after the last piece.
    void finish();
    // Passes on all keys, in their order.
    void replay(const KeyListReader::Take& take);

    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] const std::string& error() const;  // empty: none

private:
    void fail_of_file();

    std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{nullptr, std::fclose};
    KeyListReader reader_;
    std::size_t size_ = 0;
    std::size_t bytes_ = 0;
    std::string error_;
};

// In JSON, U+FFFD stands for bytes that are not UTF-8. Returns whether that has happened to the name
// of this key. `get` sends a request to the server that has listed it.
bool has_lost_name(const ListedKey& entry, const std::function<ApiResult(const std::string&)>& get);

}  // namespace agent::cli
