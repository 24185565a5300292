#include "coord/server/server_core.hpp"

#include "coord/base/log.hpp"
#include "coord/server/membership.hpp"
#include "coord/tree/entry_content.hpp"

#include <utility>

namespace coord {

ServerCore::ServerCore(const ServerOptions& options,
                       ServerCounters& counters,
                       Surroundings surroundings)
    : options_(options),
      counters_(counters),
      surroundings_(std::move(surroundings)),
      processor_(options,
                 counters,
                 {[this](const Entry& entry) { return send(entry); },
                  [this](const Touches& touches) {
                      return surroundings_.send_app_message(surroundings_.standing().leader,
                                                            encode_server_message(touches));
                  },
                  surroundings_.wake,
                  surroundings_.lanes}),
      forwarded_(options.forwarded_bytes_max, counters, surroundings_.propose, options.formats),
      disk_space_notice_({surroundings_.disk_space,
                          surroundings_.standing,
                          surroundings_.members,
                          [this](MemberId to, std::string message) {
                              static_cast<void>(
                                  surroundings_.send_app_message(to, std::move(message)));
                          },
                          [this](DiskSpace space) { processor_.set_disk_space(space); }}),
      format_upgrade_(options.formats,
                      options.downgrade_window,
                      {surroundings_.self,
                       surroundings_.members,
                       [this](MemberId to, std::string message) {
                           static_cast<void>(
                               surroundings_.send_app_message(to, std::move(message)));
                       },
                       [this] { return processor_.written_format(); },
                       [this](std::int32_t version) { processor_.set_format(version); },
                       surroundings_.now}) {}

Application ServerCore::application() {
    Application application;
    application.apply = [this](Index, Term term, std::string_view entry) {
        processor_.apply(term, entry, surroundings_.now());
    };
    application.refusal = [this](std::string_view entry) {
        return refusal_of(entry, options_.formats);
    };
    application.standing_changed = [this](const Standing& standing) {
        plans_ = parse_plans(processor_.state().members());
        processor_.standing_changed(standing, surroundings_.now());
        forwarded_.standing_changed(standing, surroundings_.self());
        format_upgrade_.update();
        disk_space_notice_.standing_changed();
    };
    application.disk_space_changed = [this] {
        disk_space_notice_.disk_space_changed();
        surroundings_.wake();
    };
    application.app_message = [this](MemberId from, std::string_view message) {
        read(from, message);
    };
    application.link_changed = [this](MemberId peer, bool connected) {
        if (connected && peer == surroundings_.standing().leader) processor_.leader_linked();
        if (connected) disk_space_notice_.linked(peer);
        if (connected) format_upgrade_.linked(peer);
    };
    application.cut_snapshot = [this] { return processor_.cut_snapshot(); };
    application.build = [this](const Disk::Chunks& next) -> Result<Disk::Swap> {
        auto restored = StateMachine::restore(next, options_.formats);
        if (!restored) {
            logger("coord.server")
                .error("the snapshot has an unsupported format version: run the release that wrote "
                       "it");
            return restored.error();
        }
        const auto state = std::make_shared<StateMachine>(std::move(restored.value()));
        return Disk::Swap([this, state] { processor_.swap_state(*state, surroundings_.now()); });
    };
    return application;
}

bool ServerCore::send(const Entry& entry) {
    const auto standing = surroundings_.standing();
    if (standing.role == Role::leader) return surroundings_.propose(entry);
    if (standing.leader == MemberId{0} || standing.leader == surroundings_.self()) return false;
    return surroundings_.send_app_message(
        standing.leader, encode_server_message(ForwardedEntry{number(standing.term), *entry}));
}

void ServerCore::read(MemberId from, std::string_view message) {
    if (disk_space_notice_.read(from, message) || format_upgrade_.read(from, message)) return;
    const auto read = decode_server_message(message);
    if (!read) {
        counters_.messages_malformed.add();
    } else if (const auto* entry = std::get_if<ForwardedEntry>(&*read)) {
        forwarded_.take(from, *entry);
    } else {
        processor_.touched(from, std::get<Touches>(*read).sessions, surroundings_.now());
    }
}

std::string ServerCore::membership() const {
    std::vector<Member> members;
    for (const auto& status : surroundings_.members()) members.push_back(status.member);
    return format_plans(plans_) + format_membership(members);
}

std::optional<MemberPlans> ServerCore::plans() const {
    if (parse_plans(processor_.state().members()) != plans_) return {};
    return plans_;
}

void ServerCore::write_plans(MemberPlans plans) {
    plans_ = std::move(plans);
    publish_members();
}

void ServerCore::tick(Time due) {
    const auto now = surroundings_.now();
    if (now - options_.tick / 4 > due) processor_.note_behind(now - due);
    format_upgrade_.update();
    processor_.tick(now);
    processor_.expire_sessions(now);
    publish_members();
}

void ServerCore::publish_members() {
    if (options_.has_peers()) processor_.publish_members(membership(), surroundings_.now());
}

std::vector<std::shared_ptr<Conversation>> ServerCore::end_turn() {
    auto conversations = processor_.end_turn();
    forwarded_.pump();
    return conversations;
}

}  // namespace coord
