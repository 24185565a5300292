#include "agent/cli/question.hpp"

#include <iostream>
#include <string>
#include <unistd.h>

namespace agent::cli {

bool can_ask(const Console& console) {
    return console.shows_progress && ::isatty(STDIN_FILENO) == 1;
}

bool agrees(const Console& console, std::string_view question) {
    console.err << printable(question, "\n") << " [y/N] " << std::flush;
    std::string answer;
    std::getline(std::cin, answer);
    return answer == "y" || answer == "yes";
}

}  // namespace agent::cli
