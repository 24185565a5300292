// Tested by: tests/system/kv_export_test.py
#include "agent/cli/keys/key_spool.hpp"

#include "agent/cli/stored_keys.hpp"
#include "coord/base/encoding.hpp"

#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <unistd.h>
#include <variant>

namespace agent::cli {
namespace {

constexpr std::size_t spool_bytes_max = std::size_t{4} << 30U;

std::string spool_folder() {
    const auto* const given = std::getenv("TMPDIR");
    return given != nullptr && *given != '\0' ? given : "/tmp";
}

std::FILE* open_spool() {
    auto name = spool_folder() + "/roster-keys-XXXXXX";
    const int descriptor = ::mkstemp(name.data());
    if (descriptor < 0) return nullptr;
    ::unlink(name.c_str());
    return ::fdopen(descriptor, "w+");
}

}  // namespace

bool KeySpool::add(std::string_view piece) {
    bytes_ += piece.size();
    if (bytes_ > spool_bytes_max) error_ = "the list exceeds 4 GiB";
    reader_.read(piece, [this](const ListedKey&) { ++size_; });
    if (!error().empty()) return false;
    if (!file_) file_.reset(open_spool());
    if (!file_ || std::fwrite(piece.data(), 1, piece.size(), file_.get()) != piece.size())
        fail_of_file();
    return error_.empty();
}

void KeySpool::finish() {
    reader_.finish();
    if (file_ && std::fflush(file_.get()) != 0) fail_of_file();
}

void KeySpool::replay(const KeyListReader::Take& take) {
    if (!file_) return;
    if (std::fseek(file_.get(), 0, SEEK_SET) != 0) return fail_of_file();
    KeyListReader reader(KeySource::api);  // The fields are checked already.
    std::array<char, 65536> piece{};
    while (const auto got = std::fread(piece.data(), 1, piece.size(), file_.get()))
        reader.read({piece.data(), got}, take);
    if (std::ferror(file_.get()) != 0) fail_of_file();
}

const std::string& KeySpool::error() const { return error_.empty() ? reader_.error() : error_; }

void KeySpool::fail_of_file() {
    const std::string why = std::strerror(errno);
    error_ = "cannot use a temporary file in " + spool_folder() + " (TMPDIR): " + why;
}

bool has_lost_name(const ListedKey& entry,
                   const std::function<ApiResult(const std::string&)>& get) {
    return entry.key.find(coord::replacement_character) != std::string::npos &&
           std::holds_alternative<ApiFailure>(get(path_of_key(entry.key)));
}

}  // namespace agent::cli
