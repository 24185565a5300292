#pragma once
// The seed of a test with random input: the same in every run. SEED=4711 sets another, and with
// SEED=any each test draws its own, also each time under --gtest_repeat.

#include <cstdlib>
#include <iostream>
#include <random>
#include <string>

namespace support {

// Prints it, so that a failure can be repeated.
inline unsigned seed() {
    const char* const variable = std::getenv("SEED");
    const std::string given = variable == nullptr ? "1" : variable;
    const auto chosen =
        given == "any" ? std::random_device()() : static_cast<unsigned>(std::stoul(given));
    std::cout << "SEED=" << chosen << "\n";
    return chosen;
}

}  // namespace support
