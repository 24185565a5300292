#pragma once
// Writes compiled names to the answer table and to the draft of the zones for transfers.
//
// Fed by:  the parts of AnswerCompiler; Server, with the names of the configuration.
// Read by: Responder, through AnswerTable; Transfers, through ZoneDraft.
// Thread:  agent.
// Holds:   the draft gets every name that has records. Names that exist only as parents of others
//          are not part of a zone.

#include "dns/names/answer_table.hpp"
#include "dns/names/zone_draft.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

namespace dns {

class NameWriter {
public:
    NameWriter(AnswerTable& table, ZoneDraft* draft = nullptr) : table_(table), draft_(draft) {}

    void put(Space space, std::string_view key, AnswerSet answers) {
        if (draft_ != nullptr) draft_->put(space, key, answers);
        table_.put(space, key, std::move(answers));
    }
    void put_in_table(std::string_view key, std::shared_ptr<const AnswerSource> source) {
        table_.put_source(Space::forward, key, std::move(source));
    }
    // Without a source, the service does not exist in that site.
    void put_in_site(std::string_view key, std::shared_ptr<const AnswerSource> source) {
        source ? table_.put_source(Space::sites, key, std::move(source))
               : table_.put(Space::sites, key, {});
    }
    void set_sites(std::shared_ptr<const agent::sites::Sites> sites) {
        table_.set_sites(std::move(sites));
    }
    void remove(Space space, std::string_view key) {
        if (draft_ != nullptr) draft_->remove(space, key);
        table_.remove(space, key);
    }
    // For a name that was put only into the table.
    void remove_from_table(Space space, std::string_view key) { table_.remove(space, key); }
    void retain(Space space, std::string_view key) { table_.retain(space, key); }
    void release(Space space, std::string_view key) { table_.release(space, key); }
    void commit_queries(bool has_templates) { table_.commit_queries(has_templates); }
    // With a draft, Transfers sets the serial when the zones change. Only the first serial is set
    // here, so that there always is one.
    void commit(std::optional<std::uint32_t> serial, Freshness freshness) {
        if (serial && (draft_ == nullptr || table_.serial() == 0)) table_.set_serial(*serial);
        table_.commit(freshness);
    }

private:
    AnswerTable& table_;
    ZoneDraft* draft_;
};

}  // namespace dns
