// Two clients that may send anything, a core of one member, what it keeps of them, and its restart from
// the log that they have made.
//
// The input is frames as on the wire; the first octet of a length, 0 in what real clients send,
// says who sends it (1), that it is pipelined (2), that it re-attaches to a session (4), and that
// followers read nothing for now (8).

#include "coord/server/fan_out.hpp"
#include "coord/server/request_processor.hpp"
#include "tests/fuzz/fuzz_input.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coord {
namespace {

using fuzz::expect;

class Core {
public:
    Core() {
        options_.wall_clock_ms = [this] { return ++now_ms_; };
        options_.frame_bytes_max = 4096;
        options_.watches_per_connection_max = 100;
        options_.output_pause_bytes = 65536;
        processor_.set_member(self);
        processor_.standing_changed({Role::leader, Term{1}, self, true}, {});
        turn();
        for (auto& client : clients_) hang_up(client);
    }
    ~Core() {
        for (auto& client : clients_) processor_.forget(*client);
    }
    Core(const Core&) = delete;
    Core& operator=(const Core&) = delete;

    void take(std::uint8_t flags, std::string_view frame) {
        auto& client = clients_.at(flags & 1U);
        are_reading_ = (flags & 8U) == 0;
        if (!processor_.listens_to(*client)) turn();
        if (client->phase == Phase::ending) hang_up(client);
        if (!processor_.listens_to(*client)) return;
        processor_.heard(*client, time());
        const auto attach = (flags & 4U) != 0 && client->phase == Phase::greeting;
        processor_.take(*client, attach ? attaching() : std::string(frame));
        if ((flags & 2U) == 0) turn();
        if (client->phase == Phase::open) newest_ = client;
    }

    void finish() {
        turn();
        processor_.reap();
        turn();
        check_snapshot();
        now_ms_ += 100'000;
        processor_.expire_sessions(time());
        processor_.reap();
        turn();
        expect(processor_.outstanding() == 0);
        expect(processor_.state().ephemeral_count() == 0);
        check_snapshot();
        replay();
    }

private:
    static constexpr MemberId self{1};
    // Takes all of the output or nothing, so it sees whole frames.
    struct Socket final : Outlet {
        explicit Socket(const bool& has_room) : is_read(has_room) {}
        std::size_t write(std::string_view bytes) override {
            check_frames(bytes);
            return is_read ? bytes.size() : 0;
        }
        const bool& is_read;
    };
    struct Client : Conversation {
        explicit Client(const bool& reads) : socket(std::make_shared<Socket>(reads)) {}
        std::shared_ptr<Outlet> lend_outlet() override { return socket; }
        std::shared_ptr<Socket> socket;
    };

    [[nodiscard]] RequestProcessor::Time time() const {
        return RequestProcessor::Time(std::chrono::milliseconds(now_ms_));
    }

    void hang_up(std::shared_ptr<Conversation>& client) {
        if (client) processor_.forget(*client);
        client = std::make_shared<Client>(are_reading_);
        client->command.ids = {{"ip", "127.0.0.1"}};
    }

    // A ConnectRequest for the newest session there is, with its password.
    [[nodiscard]] std::string attaching() const {
        std::string frame;
        Encoder out(frame);
        ConnectRequest request;
        request.timeout_ms = 10'000;
        if (newest_) {
            request.session = newest_->command.session;
            request.password = {newest_->password.data(), newest_->password.size()};
        }
        request.encode(out);
        return frame;
    }

    // What is proposed is committed at once; everyone reads what they are sent.
    void turn() {
        do {
            for (const auto& look_at : processor_.end_turn()) {
                look_at->dirty = false;
                check_frames(look_at->out);
                processor_.give_back(std::exchange(look_at->out, {}));
            }
            serve_followers();
            while (!log_.empty()) {
                const auto entry = std::move(log_.front());
                log_.pop_front();
                history_.push_back(entry);
                processor_.apply(Term{1}, *entry, time());
            }
        } while (std::exchange(woken_, false));
    }

    void serve_followers() {
        if (are_reading_) {
            for (const auto follower : std::exchange(blocked_, {})) fan_out_.writable(follower);
        }
        fan_out_.begin_round();
        while (fan_out_.serve_next()) {
        }
        for (const auto& [follower, receipt] : std::exchange(receipts_, {}))
            processor_.written(follower, receipt);
    }

    static void check_frames(std::string_view out) {
        while (!out.empty()) {
            const auto size = Decoder(out).int32();
            expect(size >= 16 && static_cast<std::size_t>(size) <= out.size() - 4);
            out.remove_prefix(4 + static_cast<std::size_t>(size));
        }
    }

    // What killed a server must not kill it again, and what did not, must lead to the same.
    void replay() {
        ServerCounters counters;
        RequestProcessor again(options_,
                               counters,
                               {[](const WriteQueue::Entry&) { return true; },
                                [](const Touches&) { return true; },
                                [] {}});
        again.set_member(self);
        for (const auto& entry : history_) again.apply(Term{1}, *entry, time());
        expect(counters.entries_malformed.value() == 0);
        expect(bytes_of(again) == bytes_of(processor_));
    }
    static std::string bytes_of(RequestProcessor& processor) {
        std::string bytes;
        const auto cut = processor.cut_snapshot();
        while (cut(bytes, 1000)) {
        }
        return bytes;
    }

    // "Equal commands give equal snapshot bytes": so does what was read from them.
    void check_snapshot() {
        const auto snapshot_of = [](StateMachine& state) {
            std::string bytes;
            const auto cut = state.cut_snapshot();
            while (cut(bytes, 3)) {
            }
            return bytes;
        };
        const auto bytes = bytes_of(processor_);
        auto restored = StateMachine::restore(fuzz::in_chunks(bytes, 1000));
        expect(restored.has_value());
        expect(snapshot_of(restored.value()) == bytes);
    }

    ServerOptions options_;
    ServerCounters counters_;
    std::int64_t now_ms_ = 1'700'000'000'000;
    std::deque<WriteQueue::Entry> log_;
    std::vector<WriteQueue::Entry> history_;  // applied
    bool woken_ = false;
    bool are_reading_ = true;
    std::vector<FollowerId> blocked_;
    std::vector<std::pair<FollowerId, std::size_t>> receipts_;
    FanOutCounters fan_out_counters_;
    FanOut fan_out_{{1024, 4096},
                    fan_out_counters_,
                    {[this](FollowerId follower, Outlet&) { blocked_.push_back(follower); },
                     [this](FollowerId follower, std::size_t receipt) {
                         receipts_.emplace_back(follower, receipt);
                     }}};
    RequestProcessor processor_{
        options_,
        counters_,
        {[this](const WriteQueue::Entry& entry) {
             log_.push_back(entry);
             return true;
         },
         [](const Touches&) { return true; },
         [this] { woken_ = true; },
         {1, [this](std::size_t, fan_out::Orders orders) { fan_out_.take(std::move(orders)); }}}};
    std::array<std::shared_ptr<Conversation>, 2> clients_;
    std::shared_ptr<Conversation> newest_;  // that got a session; it may be gone
};

}  // namespace
}  // namespace coord

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    fuzz::be_silent();
    fuzz::Input input(bytes, size);
    coord::Core core;
    while (!input.empty()) {
        const auto flags = input.byte();
        std::size_t length = 0;
        for (int i = 0; i < 3; ++i) length = length << 8U | input.byte();
        core.take(flags, input.take(length));
    }
    core.finish();
    return 0;
}
