#pragma once
// Reads files with TSIG keys, in the formats of the tools that generate them.
//
// Fed by:  dns_keys.cpp, with a secret_file.
// Thread:  any; a pure function.
// Source:  tsig-keygen(8) and named.conf(5); keymgr(8) -t, Knot DNS; the *.private files of
//          nsupdate(1) -k; "hmac-sha256:name:secret" as after nsupdate's -y.

#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

struct TsigKey {
    std::string name;       // empty: the file has none
    std::string algorithm;  // likewise; "hmac-sha256"
    std::string secret;     // base64
};

// A file with nothing but base64 has one key. Returns nothing if the text has no key.
std::vector<TsigKey> read_tsig_keys(std::string_view text);

}  // namespace agent::config
