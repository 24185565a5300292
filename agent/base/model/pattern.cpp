#include "agent/base/model/pattern.hpp"

#include <re2/re2.h>
#include <utility>

namespace agent {
namespace {

constexpr std::int64_t memory_bytes_max = std::int64_t{128} << 10U;
// The time for each octet grows with the size of the compiled program: "(a?){1000}" is a short
// text, but a large program.
constexpr int program_size_max = 500;

re2::StringPiece piece(std::string_view text) { return {text.data(), text.size()}; }

re2::RE2::Options options(Pattern::Case letters) {
    re2::RE2::Options options;
    options.set_max_mem(memory_bytes_max);
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_case_sensitive(letters == Pattern::Case::sensitive);
    return options;
}

}  // namespace

Pattern::Pattern(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

CompiledPattern Pattern::compile(std::string_view text, Case letters) {
    if (text.size() > bytes_max) {
        return {{}, "it is longer than " + std::to_string(bytes_max) + " bytes"};
    }
    auto compiled = std::make_shared<const re2::RE2>(piece(text), options(letters));
    if (!compiled->ok()) return {{}, compiled->error()};
    if (compiled->ProgramSize() > program_size_max) return {{}, "it repeats too much"};
    return {Pattern(std::move(compiled)), {}};
}

bool Pattern::is_in(std::string_view text) const {
    return re2::RE2::PartialMatch(piece(text), *compiled_);
}

}  // namespace agent
