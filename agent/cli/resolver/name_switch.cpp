#include "agent/cli/resolver/name_switch.hpp"

#include "agent/base/model/service.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace agent::cli {
namespace {

constexpr std::string_view blank_characters = " \t\r\n\v\f";
constexpr std::string_view our_word = "roster";

// glibc skips other lines, such as "sudoers:".
constexpr std::array<std::string_view, 17> databases{"aliases",
                                                     "ethers",
                                                     "group",
                                                     "group_compat",
                                                     "gshadow",
                                                     "hosts",
                                                     "netgroup",
                                                     "networks",
                                                     "passwd",
                                                     "passwd_compat",
                                                     "protocols",
                                                     "initgroups",
                                                     "rpc",
                                                     "publickey",
                                                     "shadow",
                                                     "services",
                                                     "shadow_compat"};

class Line {
public:
    explicit Line(std::string_view text) : rest_(text) {}

    void skip_blanks() {
        rest_.remove_prefix(std::min(rest_.find_first_not_of(blank_characters), rest_.size()));
    }
    [[nodiscard]] bool is_at(char c) const { return rest_.starts_with(c); }
    [[nodiscard]] bool is_over() const { return rest_.empty(); }
    bool take(char c) {
        const bool found = is_at(c);
        if (found) rest_.remove_prefix(1);
        return found;
    }
    // Up to a blank or one of `ends`.
    std::string_view word(std::string_view ends) {
        std::size_t length = 0;
        while (length < rest_.size() &&
               blank_characters.find(rest_[length]) == std::string_view::npos &&
               ends.find(rest_[length]) == std::string_view::npos) {
            ++length;
        }
        const auto word = rest_.substr(0, length);
        rest_.remove_prefix(length);
        return word;
    }
    [[nodiscard]] std::string_view rest() const { return rest_; }

private:
    std::string_view rest_;
};

// Reads the actions in brackets. Returns false if glibc would reject them.
bool read_actions(Line& line, NameSource& source) {
    line.skip_blanks();
    do {
        const bool is_other = line.take('!');
        const auto status = fold_case(line.word("=]"));
        line.skip_blanks();
        if (!line.take('=')) return false;
        line.skip_blanks();
        const auto action = fold_case(line.word("=]"));
        const bool ends = action == "return";
        if (!ends && action != "continue" && action != "merge") return false;
        const std::array<std::pair<std::string_view, bool*>, 4> all{
            {{"success", &source.ends_when_found},
             {"notfound", &source.ends_when_not_found},
             {"unavail", &source.ends_when_unavailable},
             {"tryagain", nullptr}}};
        if (std::none_of(all.begin(), all.end(), [&](auto one) { return one.first == status; }))
            return false;
        for (const auto& [name, is_end] : all) {
            if (is_end != nullptr && (name == status) != is_other) *is_end = ends;
        }
        line.skip_blanks();
        if (line.is_over()) return false;
    } while (!line.is_at(']'));
    return line.take(']');
}

std::optional<std::vector<NameSource>> read_sources(Line line) {
    std::vector<NameSource> sources;
    for (;;) {
        line.skip_blanks();
        const auto name = line.word("[");
        if (name.empty()) return sources;
        NameSource source{std::string(name), {}};
        line.skip_blanks();
        const auto from = line.rest();
        if (line.take('[')) {
            if (!read_actions(line, source)) return std::nullopt;
            source.brackets = from.substr(0, from.size() - line.rest().size());
        }
        sources.push_back(std::move(source));
    }
}

// mdns4_minimal and similar sources know only names below .local, and pass on all others.
bool is_asked(const NameSource& source, std::string_view domain) {
    return !source.name.ends_with("_minimal") || ("." + std::string(domain)).ends_with(".local");
}

bool is_dns(const NameSource& source) { return source.name == "dns" || source.name == "resolve"; }

std::string spell(const NameSource& source) {
    return source.name + (source.brackets.empty() ? "" : " " + source.brackets);
}

// The line as the package writes it.
std::string with_word_first(std::vector<NameSource> sources) {
    std::erase_if(sources, [](const NameSource& source) { return source.name == our_word; });
    sources.insert(sources.begin(), {std::string(our_word), {}});
    return "hosts: " + format(sources);
}

void also_say(std::string& text, const std::string& more) {
    text += (text.empty() ? "" : "; ") + more;
}

// Returns the source that ends the lookup before `last`, for names below `domain`; `last` if there is none.
std::vector<NameSource>::const_iterator find_hiding(const std::vector<NameSource>& sources,
                                                    std::vector<NameSource>::const_iterator last,
                                                    std::string_view domain) {
    return std::find_if(sources.begin(), last, [&](const NameSource& source) {
        return source.ends_when_not_found && is_asked(source, domain);
    });
}

std::string advise_on_word(const std::vector<NameSource>& sources,
                           std::vector<NameSource>::const_iterator ours,
                           std::string_view domain) {
    std::string advice;
    const auto put_first = "put the word roster first: " + with_word_first(sources);
    const auto before = std::find_if(sources.begin(), ours, [](const NameSource& source) {
        return source.name == "dns" || source.ends_when_not_found;
    });
    if (before != ours && !before->ends_when_not_found) {
        also_say(advice, "dns is asked before roster: " + put_first);
    } else if (before != ours) {
        also_say(advice,
                 "\"" + spell(*before) + "\" hides " +
                     (is_asked(*before, domain) ? "" : "names below .local from ") +
                     "roster: " + put_first);
    }
    if (ours->ends_when_not_found || ours->ends_when_unavailable || !ours->ends_when_found)
        also_say(advice,
                 "\"" + spell(*ours) +
                     "\" hides names that the module does not know: remove the brackets");
    return advice;
}

}  // namespace

NameSwitch parse_name_switch(std::string_view text) {
    NameSwitch names{.sources = {{"files", {}}, {"dns", {}}}};  // glibc's default
    std::size_t number = 0;
    while (!text.empty()) {
        ++number;
        const auto end = std::min(text.find('\n'), text.size());
        Line line(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
        line.skip_blanks();
        const auto database = line.word(":");
        if (std::find(databases.begin(), databases.end(), database) == databases.end()) continue;
        line.skip_blanks();
        while (line.take(':')) line.skip_blanks();
        auto sources = read_sources(line);
        if (!sources && names.broken_line == 0) names.broken_line = number;
        if (sources && database == "hosts") names.sources = std::move(*sources);
    }
    return names;
}

std::string format(const std::vector<NameSource>& sources) {
    std::string line;
    for (const auto& source : sources) line += (line.empty() ? "" : " ") + spell(source);
    return line;
}

bool asks_dns(const NameSwitch& names, std::string_view domain) {
    const auto& sources = names.sources;
    const auto dns = std::find_if(sources.begin(), sources.end(), is_dns);
    return names.broken_line == 0 && dns != sources.end() &&
           find_hiding(sources, dns, domain) == dns;
}

std::string advise(const NameSwitch& names, bool has_module, std::string_view domain) {
    if (names.broken_line != 0)
        return "line " + std::to_string(names.broken_line) +
               " has an error in brackets, so glibc ignores the whole file, even for users and "
               "groups: correct it, for example to [NOTFOUND=return]";
    const auto& sources = names.sources;
    const auto ours = std::find_if(sources.begin(), sources.end(), [](const NameSource& source) {
        return source.name == our_word;
    });
    std::string advice;
    if (ours != sources.end() && !has_module)
        also_say(advice,
                 "the word roster needs its module: install libnss-roster, or remove the word");
    if (ours == sources.end() && has_module)
        also_say(advice,
                 "libnss-roster is installed, but not in use: write " + with_word_first(sources));
    if (ours != sources.end()) {
        if (auto more = advise_on_word(sources, ours, domain); !more.empty())
            also_say(advice, more);
    }
    const auto dns = std::find_if(sources.begin(), sources.end(), is_dns);
    if (dns == sources.end()) {
        also_say(advice, "programs do not use DNS: add the word dns at the end of \"hosts:\"");
        return advice;
    }
    const auto hiding = find_hiding(sources, dns, domain);
    if (hiding != dns && hiding != ours)
        also_say(advice, "\"" + spell(*hiding) + "\" hides " + dns->name + ": remove the brackets");
    return advice;
}

}  // namespace agent::cli
