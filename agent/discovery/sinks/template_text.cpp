#include "agent/discovery/sinks/template_text.hpp"

#include "agent/base/config/texts.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace agent::sinks {
namespace {

constexpr std::size_t template_bytes_max = std::size_t{16} << 20U;  // with all included files
constexpr std::size_t included_files_max = 1'000;

std::string_view trimmed(std::string_view text) {
    const auto begin = std::min(text.find_first_not_of(" \t\r\n"), text.size());
    return text.substr(begin, text.find_last_not_of(" \t\r\n") + 1 - begin);
}

// Reads a file and everything that it includes.
class TemplateReader {
public:
    explicit TemplateReader(const Distrust& distrust) : distrust_(distrust) {}

    std::string read(const std::filesystem::path& file) {
        if (std::find(open_.begin(), open_.end(), file) != open_.end())
            return fail(file.string() + " includes itself");
        if (++count_ > included_files_max)
            return fail("the template includes more than " + std::to_string(included_files_max) +
                        " files");
        if (const auto checked = distrust_(file); checked.failed()) return fail(checked.why());
        auto found = config::read_text(file);
        if (const auto* errors = std::get_if<std::vector<config::ConfigError>>(&found))
            return fail(file.string() + ": " + errors->front().message);
        open_.push_back(file);
        auto text = include(std::get<config::ConfigText>(found).text, file.parent_path());
        open_.pop_back();
        return text;
    }

    [[nodiscard]] const std::string& error() const { return error_; }

private:
    std::string include(std::string_view text, const std::filesystem::path& folder) {
        std::string whole;
        std::size_t done = 0;
        for (const auto& tag : find_tags(text)) {
            if (tag.kind != '>' || !error_.empty()) continue;
            whole += text.substr(done, tag.begin - done);
            auto other = read(folder / (std::string(tag.name) + ".mustache"));
            done = tag.end;
            // The line with the tag already ends with a newline.
            if (other.ends_with('\n') && text.substr(done).starts_with('\n')) other.pop_back();
            whole += other;
            if (whole.size() > template_bytes_max)
                return fail("the template and its included files exceed 16 MiB");
        }
        return whole.append(text.substr(done));
    }

    std::string fail(std::string why) {
        if (error_.empty()) error_ = std::move(why);
        return {};
    }

    const Distrust& distrust_;
    std::size_t count_ = 0;                    // of all files
    std::vector<std::filesystem::path> open_;  // each includes the next; the last is being read
    std::string error_;
};

}  // namespace

Parsed<std::string> read_template(const std::filesystem::path& file, const Distrust& distrust) {
    TemplateReader reader(distrust);
    auto text = reader.read(file);
    if (!reader.error().empty()) return {{}, reader.error()};
    return {std::move(text), {}};
}

std::vector<TemplateTag> find_tags(std::string_view text) {
    std::vector<TemplateTag> tags;
    for (auto begin = text.find("{{"); begin != std::string_view::npos;) {
        const bool is_triple = text.substr(begin).starts_with("{{{");
        const std::string_view closing = is_triple ? "}}}" : "}}";
        const auto close = text.find(closing, begin);
        if (close == std::string_view::npos) break;
        auto inner = trimmed(text.substr(begin + closing.size(), close - begin - closing.size()));
        TemplateTag tag{.kind = is_triple ? '{' : '\0',
                        .name = inner,
                        .begin = begin,
                        .end = close + closing.size()};
        if (!is_triple && !inner.empty() &&
            std::string_view("#^/>!=&").find(inner.front()) != std::string_view::npos) {
            tag.kind = inner.front();
            tag.name = trimmed(inner.substr(1));
        }
        tags.push_back(tag);
        if (tag.kind == '=') break;
        begin = text.find("{{", tag.end);
    }
    return tags;
}

}  // namespace agent::sinks
