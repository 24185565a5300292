#include "agent/base/model/pattern_groups.hpp"

#include "agent/base/model/pattern.hpp"

#include <cstddef>
#include <re2/re2.h>

namespace agent {

std::vector<std::string> match_groups(const std::string& pattern, std::string_view text) {
    if (!Pattern::compile(pattern).value) return {};
    re2::RE2::Options options;
    options.set_log_errors(false);
    options.set_case_sensitive(false);
    const re2::RE2 compiled(pattern, options);
    std::vector<re2::StringPiece> found(
        static_cast<std::size_t>(compiled.NumberOfCapturingGroups()) + 1);
    const re2::StringPiece whole(text.data(), text.size());
    const auto count = static_cast<int>(found.size());
    if (!compiled.Match(whole, 0, text.size(), re2::RE2::UNANCHORED, found.data(), count))
        return {};
    std::vector<std::string> groups;
    for (const auto& group : found) groups.emplace_back(group.data(), group.size());
    return groups;
}

}  // namespace agent
