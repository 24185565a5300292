#include "http/consul/txn.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

std::string operation(const std::string& fields) { return R"({"KV":{)" + fields + "}}"; }

TEST(TxnApi, does_all_operations_at_once) {
    const AgentFace face;
    face.put("/v1/kv/old", "x");

    const auto reply = face.put(
        "/v1/txn",
        "[" + operation(R"("Verb":"set","Key":"a","Value":"b25l","Flags":16172752532018613728)") +
            "," + operation(R"("Verb":"get","Key":"a")") + "," +
            operation(R"("Verb":"delete","Key":"old")") + "]");

    EXPECT_EQ(reply.status, 200) << reply.body;
    const auto body = boost::json::parse(reply.body);
    EXPECT_TRUE(body.at("Errors").is_null());
    ASSERT_EQ(body.at("Results").as_array().size(), 2U) << "none for what is deleted";
    const auto& set = body.at("Results").at(0).at("KV").as_object();
    EXPECT_TRUE(set.at("Value").is_null());
    EXPECT_EQ(set.at("Flags").to_number<std::uint64_t>(), 16172752532018613728U);
    EXPECT_EQ(body.at("Results").at(1).at("KV").at("Value").as_string(), "b25l");
    const auto now = face.json("/v1/kv/a").at(0).as_object();
    EXPECT_EQ(set.at("ModifyIndex"), now.at("ModifyIndex"));
    EXPECT_EQ(set.at("CreateIndex"), now.at("CreateIndex"));
    EXPECT_EQ(face.get("/v1/kv/old").status, 404);
}

TEST(TxnApi, does_nothing_if_one_fails_and_names_all_that_do) {
    const AgentFace face;

    const auto reply = face.put("/v1/txn",
                                "[" + operation(R"("Verb":"set","Key":"a","Value":"b25l")") + "," +
                                    operation(R"("Verb":"get","Key":"b")") + "," +
                                    operation(R"("Verb":"cas","Key":"c","Index":3)") + "]");

    EXPECT_EQ(reply.status, 409);
    EXPECT_EQ(boost::json::parse(reply.body), boost::json::parse(R"({"Results":null,"Errors":[
        {"OpIndex":1,"What":"key \"b\" doesn't exist"},
        {"OpIndex":2,"What":"failed to set key \"c\", index is stale"}]})"));
    EXPECT_EQ(face.get("/v1/kv/a").status, 404);
}

TEST(TxnApi, names_operations_that_make_no_sense) {
    const AgentFace face;

    const auto reply = face.put("/v1/txn",
                                "[" + operation(R"("Verb":"burn","Key":"k")") + "," +
                                    operation(R"("Verb":"set","Key":"")") + "]");

    EXPECT_EQ(reply.status, 409);
    EXPECT_EQ(boost::json::parse(reply.body), boost::json::parse(R"({"Results":null,"Errors":[
        {"OpIndex":0,"What":"unknown KV verb \"burn\""},{"OpIndex":1,"What":"Must provide key"}]})"));
}

TEST(TxnApi, refuses_what_is_too_much_or_malformed) {
    const AgentFace face;
    const auto many = [](int count) {
        std::string body = "[" + operation(R"("Verb":"get-or-empty","Key":"k")");
        for (int i = 1; i < count; ++i)
            body += "," + operation(R"("Verb":"get-or-empty","Key":"k")");
        return body + "]";
    };

    EXPECT_EQ(face.put("/v1/txn", many(128)).status, 200);
    const auto refused = face.put("/v1/txn", many(129));
    EXPECT_EQ(refused.status, 413);
    EXPECT_EQ(refused.body, "Transaction contains too many operations (129 > 128)");
    for (const std::string& body :
         std::vector<std::string>{"",
                                  "{}",
                                  "[{}]",
                                  R"([{"Node":{"Verb":"get"}}])",
                                  "[" + operation(R"("Verb":"set","Key":"k","Value":"%")") + "]"})
        EXPECT_EQ(face.put("/v1/txn", body).status, 400) << body;
}

}  // namespace
}  // namespace http
