#include "agent/discovery/following/interest.hpp"

#include <algorithm>

namespace agent::following {

bool Interest::is_asked_again(const Subject& subject,
                              TimePoint now,
                              std::chrono::seconds one_question) {
    const auto [asked, is_first] = asked_at_.try_emplace(subject, now);
    if (is_first) {
        asked_in_order_.push_back(asked);
        if (asked_in_order_.size() > follow_max_) {
            asked_at_.erase(asked_in_order_.front());
            asked_in_order_.pop_front();
        }
        return false;
    }
    const auto since = now - asked->second;
    if (since < one_question) return false;
    asked->second = now;
    return since <= keep_ + one_question;
}

bool Interest::want(const Subject& subject, TimePoint now) {
    if (until_.size() >= follow_max_ && !is_wanted(subject)) return false;
    until_.insert_or_assign(subject, now + keep_);
    return true;
}

std::vector<Subject> Interest::expire(TimePoint now,
                                      const std::function<bool(const Subject&)>& is_used) {
    std::vector<Subject> over;
    for (auto& [subject, until] : until_) {
        if (is_used(subject)) until = now + keep_;
        if (until <= now) over.push_back(subject);
    }
    for (const auto& subject : over) until_.erase(subject);
    return over;
}

Interest::Saved Interest::save(TimePoint now) const {
    Saved saved;
    for (const auto& [subject, until] : until_)
        saved.emplace_back(subject.text(), (until - now) / std::chrono::milliseconds(1));
    return saved;
}

std::vector<Subject> Interest::restore(const Saved& saved, TimePoint now) {
    std::vector<Subject> wanted;
    for (const auto& [text, left_ms] : saved) {
        const auto subject = Subject::parse(text);
        if (!subject || !want(*subject, now)) continue;
        until_.at(*subject) = now + std::clamp(std::chrono::milliseconds(left_ms), {}, keep_);
        wanted.push_back(*subject);
    }
    return wanted;
}

}  // namespace agent::following
