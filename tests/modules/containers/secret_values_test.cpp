#include "modules/containers/secret_values.hpp"

#include <gtest/gtest.h>

namespace {

using agent::containers::may_be_secret;

TEST(SecretValues, are_known_by_their_name) {
    for (const auto* key : {"SERVICE_DSN",
                            "SERVICE_DB_PW",
                            "SERVICE_DBPW",
                            "SERVICE_PSK",
                            "SERVICE_LOGIN",
                            "SERVICE_HMAC",
                            "SERVICE_HOOK",
                            "SERVICE_80_AUTH",
                            "SERVICE_APIKEY",
                            "SERVICE_PRIVATE_KEY",
                            "SERVICE_WEBHOOK_URL",
                            "SERVICE_START_CMD"})
        EXPECT_TRUE(may_be_secret(key, "word")) << key;
}

TEST(SecretValues, are_known_by_their_form) {
    for (const auto* value : {"shop:word@tcp(db)/shop",
                              "redis://word@cache",
                              "scott/word@db",
                              "admin:word",
                              "admin:123456",
                              "db:5432, admin:word",
                              "db:5432:shop:admin:word",
                              "Server=db;Password=word",
                              "host=db pwd=word user=shop",
                              "https://db/?t=word",
                              "mysqladmin ping -pword",
                              R"({"a": "word"})",
                              "-----BEGIN",
                              "Bearer word",
                              "X-Api-Key: word",
                              "https://chat/hooks/a1B2c3D4e5F6g7H8i9J0"})
        EXPECT_TRUE(may_be_secret("SERVICE_OTHER", value)) << value;
}

TEST(SecretValues, ordinary_metadata_is_none) {
    for (const auto* key :
         {"SERVICE_AUTHOR", "SERVICE_DESCRIPTION", "SERVICE_PING_PATH", "SERVICE_PRIVATE_IP"})
        EXPECT_FALSE(may_be_secret(key, "word")) << key;
    EXPECT_FALSE(may_be_secret("SERVICE_AUTH_REQUIRED", "true"));
    for (const auto* value : {"",
                              "us-east-1",
                              "1.2.3+build.7",
                              "/metrics",
                              "team@example.com",
                              "The shop's cart",
                              "shop - cart",
                              "-1",
                              "tier=front",
                              "db:5432",
                              "a:2181,b:2181/shop",
                              "[fd00::a]:80",
                              "jdbc:postgresql://db/shop",
                              "Owner: shop",
                              "2026-01-02T03:04:05Z",
                              "https://wiki.example.com/shop",
                              "96215cdc96215cdc96215cdc96215cdc96215cdc",
                              "nginx:1.2@sha256:0a1b"})
        EXPECT_FALSE(may_be_secret("SERVICE_OTHER", value)) << value;
}

}  // namespace
