#pragma once
// The module that serves the web page: see README.md.
//
// Read by: modules/list.cpp.

#include "agent/extension/program.hpp"

namespace http::page {

void attach(agent::extension::Program& program);

}  // namespace http::page
