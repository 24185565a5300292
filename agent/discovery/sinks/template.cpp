#include "agent/discovery/sinks/template.hpp"

#include "agent/base/config/spelling.hpp"
#include "agent/base/net/decimal.hpp"
#include "agent/discovery/sinks/template_text.hpp"
#include "coord/base/encoding.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <kainjow/mustache.hpp>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::sinks {
namespace {

namespace json = boost::json;
namespace mustache = kainjow::mustache;

mustache::data to_mustache(const json::value& value);

mustache::data to_mustache(const json::object& object) {
    mustache::data all;
    for (const auto& [key, value] : object) all.set(std::string(key), to_mustache(value));
    return all;
}

mustache::data to_mustache(const json::array& array) {
    mustache::data all(mustache::data::type::list);
    for (std::size_t i = 0; i < array.size(); ++i) {
        auto element = to_mustache(array[i]);
        if (element.is_object()) element.set("last", i + 1 == array.size());
        all.push_back(std::move(element));
    }
    return all;
}

// Empty strings are false, so that `{{#zone}}…{{/zone}}` tests whether there is a zone.
mustache::data to_mustache(const json::value& value) {
    if (const auto* object = value.if_object()) return to_mustache(*object);
    if (const auto* array = value.if_array()) return to_mustache(*array);
    if (const auto* text = value.if_string()) {
        return text->empty() ? mustache::data(false) : mustache::data(std::string(*text));
    }
    if (const auto* is_true = value.if_bool()) return mustache::data(*is_true);
    return value.is_null() ? mustache::data(false) : mustache::data(json::serialize(value));
}

// Remembers the first unknown name. read_template() has replaced each `{{> name}}`, except those
// that it cannot see.
class Names : public mustache::context<std::string> {
public:
    using mustache::context<std::string>::context;

    const mustache::data* get(const std::string& name) const override {
        const auto* found = mustache::context<std::string>::get(name);
        if (found == nullptr && unknown_.empty() && !name.starts_with("meta.")) unknown_ = name;
        return found;
    }
    const mustache::data* get_partial(const std::string& name) const override {
        if (not_included_.empty()) not_included_ = name;
        return nullptr;
    }
    [[nodiscard]] const std::string& unknown() const { return unknown_; }
    [[nodiscard]] const std::string& not_included() const { return not_included_; }

private:
    mutable std::string unknown_;
    mutable std::string not_included_;
};

void collect_keys(const json::object& object, std::set<std::string_view>& keys) {
    for (const auto& pair : object) {
        keys.insert(pair.key());
        const auto* array = pair.value().if_array();
        if (array == nullptr) continue;
        for (const auto& element : *array)
            if (element.is_object()) collect_keys(element.get_object(), keys);
    }
}

// The names below an object whose values are lists or objects, and those whose values are true or
// false.
struct NameKinds {
    std::set<std::string_view> lists{};
    std::set<std::string_view> switches{"last"};
};

void collect_kinds(const json::object& object, NameKinds& kinds) {
    for (const auto& [key, value] : object) {
        if (value.is_bool()) kinds.switches.insert(key);
        if (value.is_array() || value.is_object()) kinds.lists.insert(key);
        const auto* array = value.if_array();
        if (array == nullptr || array->empty() || !array->front().is_object()) continue;
        collect_kinds(array->front().get_object(), kinds);  // All of them have the same names.
    }
}

// Mustache can only print strings. So `{{draining}}` becomes a section that prints true or false,
// and printing a list is an error.
Filled spell_out(const std::string& text, const json::object& data) {
    NameKinds kinds;
    collect_kinds(data, kinds);
    std::string whole;
    std::size_t done = 0;
    for (const auto& tag : find_tags(text)) {
        if (tag.kind != 0 && tag.kind != '&' && tag.kind != '{') continue;
        const std::string name(tag.name);
        if (kinds.lists.contains(name))
            return {{{},
                     "the template prints \"" + name + "\", which is not a string: use {{#" + name +
                         "}}…{{/" + name + "}}"},
                    name};
        if (!kinds.switches.contains(name)) continue;
        whole.append(text, done, tag.begin - done);
        whole += "{{#" + name + "}}true{{/" + name + "}}{{^" + name + "}}false{{/" + name + "}}";
        done = tag.end;
    }
    return {{whole.append(text, done), {}}};
}

std::string complain_of(const std::string& name, const json::object& data) {
    std::set<std::string_view> keys{"last"};
    collect_keys(data, keys);
    return "the template has an unknown name \"" + name + "\"" +
           config::suggestion(name, {keys.begin(), keys.end()});
}

bool is_harmless(char c) {
    return coord::is_unreserved(c) || std::string_view("/:@+[]").find(c) != std::string_view::npos;
}

}  // namespace

Filled fill_in(const std::string& text, const json::object& data) {
    auto spelled = spell_out(text, data);
    if (!spelled.text.value) return spelled;
    mustache::mustache parsed(*spelled.text.value);
    if (!parsed.is_valid()) return {{{}, "the template is malformed: " + parsed.error_message()}};
    parsed.set_custom_escape(
        [](const std::string& value) { return coord::percent_encode(value, is_harmless); });
    const auto values = to_mustache(data);
    Names names(&values);
    auto filled = parsed.render(names);
    if (!names.not_included().empty())
        return {{{},
                 "the template includes \"" + names.not_included() +
                     "\" after changing the delimiters: include it before that"},
                names.not_included()};
    if (!names.unknown().empty())
        return {{{}, complain_of(names.unknown(), data)}, names.unknown()};
    return {{std::move(filled), {}}};
}

std::optional<std::size_t> find_error_line(const std::string& text, const Filled& failed) {
    const auto line_at = [&text](std::size_t offset) {
        return 1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, offset), '\n'));
    };
    if (failed.tag.empty()) {
        const auto why = mustache::mustache(text).error_message();  // "Unclosed tag at 17"
        const auto offset = net::parse_decimal(why.substr(why.rfind(' ') + 1));
        if (!offset) return std::nullopt;
        return line_at(static_cast<std::size_t>(*offset));
    }
    for (const auto& tag : find_tags(text))
        if (tag.name == failed.tag) return line_at(tag.begin);
    return std::nullopt;
}

}  // namespace agent::sinks
