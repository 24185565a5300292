#include "agent/discovery/sinks/template_sink.hpp"

#include "agent/base/config/settings/sinks.hpp"
#include "agent/base/config/texts.hpp"
#include "agent/discovery/sinks/template.hpp"
#include "agent/discovery/sinks/template_text.hpp"

#include <boost/json.hpp>

#include <cerrno>
#include <unistd.h>

namespace agent::sinks {
namespace {

// One instance of each state, so that every name in a template is looked up.
DesiredSet example_set() {
    auto service = resize({.name = "example", .instances = {}}, 3);
    service.instances[0].zone = "a";
    service.instances[0].tags = {"blue"};
    service.instances[1].backup = true;
    service.instances[2].draining = true;
    return {std::make_shared<const DesiredService>(std::move(service))};
}

Parsed<std::string> fill_in_file(const std::filesystem::path& source, const DesiredSet& set) {
    auto read = read_template(source);
    if (!read.value) return read;
    auto checked = fill_in(*read.value, to_json(example_set())).text;
    if (!checked.value) return checked;
    return fill_in(*read.value, to_json(set)).text;
}

}  // namespace

std::optional<TemplateFault> find_template_fault(const config::SinkConfig& sink) {
    using Kind = TemplateFault::Kind;
    if (sink.source.empty()) return std::nullopt;
    const auto fault = [&sink](Kind kind, const std::string& why) {
        return TemplateFault{kind, "sink \"" + sink.name + "\": " + why};
    };
    std::vector<std::filesystem::path> files;
    const auto read = read_template(sink.source, [&files](const std::filesystem::path& file) {
        files.push_back(file);
        return coord::Fallible();
    });
    if (!read.value) {
        const int error = files.empty() || ::access(files.back().c_str(), R_OK) == 0 ? 0 : errno;
        const auto why = "the template was not read: " + read.error;
        if (error == EACCES) return fault(Kind::forbidden, why);
        return fault(error == ENOENT && files.size() == 1 ? Kind::missing : Kind::wrong, why);
    }
    const auto filled = fill_in(*read.value, to_json(example_set()));
    if (filled.text.value) return std::nullopt;
    for (const auto& file : files) {
        const auto alone = config::read_text(file);
        const auto* found = std::get_if<config::ConfigText>(&alone);
        if (found == nullptr) continue;
        if (const auto line = find_error_line(found->text, filled))
            return fault(Kind::wrong,
                         file.string() + ":" + std::to_string(*line) + ": " + filled.text.error);
    }
    return fault(Kind::wrong, sink.source.string() + ": " + filled.text.error);
}

TemplateSink::TemplateSink(boost::asio::io_context& io,
                           host::Programs& programs,
                           coord::Executor& disk,
                           const config::SinkConfig& config)
    : disk_(disk),
      source_(config.source),
      placing_(io,
               programs,
               disk,
               {config.into, config.validate, {config.reload, config.timeout, config.pid_file}}) {}

coord::Task<Parsed<std::string>> TemplateSink::render(DesiredSet set) {
    co_return co_await on_disk(disk_, [this, &set] { return fill_in_file(source_, set); });
}

coord::Task<Outcome> TemplateSink::apply(DesiredSet set) {
    auto rendered = co_await render(std::move(set));
    if (!rendered.value) co_return Outcome{coord::failure(std::move(rendered.error))};
    co_return co_await placing_.place(std::move(*rendered.value));
}

}  // namespace agent::sinks
