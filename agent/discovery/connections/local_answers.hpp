#pragma once
// Corrects the catalog's publications by what this host knows better, for its own answers.
//
// Fed by:  OutageWatch, while the core is away: with this host's instances, and unreachable ones.
// Read by: dns, http, sinks, NameLinks and Redirector, through the publications that it returns.
// Thread:  agent. Pure.
// Holds:   each change has the view that was shown before. An own instance has only those of its tags
//          that the catalog has for it, and the catalog's priority. It does not enter the answers of a service that has stand-bys
//          or fails over, because other hosts may use another instance in its place; nor while
//          the catalog is connected.
//          An unreachable instance gets a critical check, unless no other is left. Silence may be this
//          host's fault, so a silent instance also stays if no other has one of its tags.

#include "agent/discovery/connections/unreachable.hpp"
#include "agent/discovery/verdict/selection.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace agent::connections {

inline constexpr std::string_view unreachable_check_prefix = "_service_connects:";

class LocalAnswers {
public:
    using View = std::shared_ptr<const catalog::ServiceView>;
    using Shown = std::shared_ptr<const catalog::Publication>;

    struct Rules {
        std::string node;
        verdict::Question question = {};
        bool follows_all = true;  // Otherwise a service that the catalog lacks may exist.
        std::function<View(const std::string& service)> find;  // in the catalog, with all sites
    };

    explicit LocalAnswers(Rules rules) : rules_(std::move(rules)) {}

    // Returns the publication as it is shown.
    Shown take(const Shown& of_catalog);
    // Corrects a publication that has the whole catalog.
    [[nodiscard]] catalog::Publication correct_all(catalog::Publication everything) const;

    // `instance`: none if this host has no such instance now.
    void set_own(const std::string& service,
                 const std::string& id,
                 std::optional<catalog::InstanceView> instance);
    // For the saved catalog after a boot, until the registrar can tell: this host's instances lack
    // the roles that their checks gave them.
    void withhold_own_roles(const catalog::Publication& everything);
    // Whether the catalog has not caught up with this instance.
    [[nodiscard]] bool differs(const std::string& service, const std::string& id) const;
    void set_unreachable(const Unreachable& unreachable);
    void clear();
    // Returns what these functions have changed; null if that is nothing.
    Shown take_changes();

    [[nodiscard]] bool shows_catalog() const { return shown_.empty(); }
    // Returns null if the service is shown as the catalog has it.
    [[nodiscard]] const catalog::ServiceView* find_corrected(const std::string& name) const;

private:
    using Own = std::map<std::string, std::optional<catalog::InstanceView>>;  // by id

    View correct(const std::string& name, const View& of_catalog);
    [[nodiscard]] View add_own(const std::string& name, const View& service, Own& own) const;
    [[nodiscard]] View mark_unreachable(const View& service) const;

    Rules rules_;
    catalog::Publication state_;      // the catalog's last, without its changes
    std::map<std::string, Own> own_;  // by service
    Unreachable unreachable_;
    std::map<std::string, View> shown_;  // where that is not the catalog's view
    std::set<std::string> changed_;
};

}  // namespace agent::connections
