#pragma once
// The names of ZooKeeper's four-letter words, and those that are enabled by default.
//
// Read by: agent/base/config, which validates the configured list; coord/server, which answers them.
// Source:  ZooKeeper 3.8 FourLetterCommands.

#include <array>
#include <string_view>

namespace coord {

inline constexpr std::array<std::string_view, 18> four_letter_word_names{"conf",
                                                                         "cons",
                                                                         "crst",
                                                                         "dirs",
                                                                         "dump",
                                                                         "envi",
                                                                         "gtmk",
                                                                         "hash",
                                                                         "isro",
                                                                         "mntr",
                                                                         "ruok",
                                                                         "srst",
                                                                         "srvr",
                                                                         "stat",
                                                                         "stmk",
                                                                         "wchc",
                                                                         "wchp",
                                                                         "wchs"};

// The words that monitoring tools send. The others reveal sessions, paths or facts about the
// machine, or reset statistics. ZooKeeper enables only srvr by default.
inline constexpr std::array<std::string_view, 5> four_letter_words_default{
    "ruok", "srvr", "stat", "mntr", "isro"};

}  // namespace coord
