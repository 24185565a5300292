// What the house includes anyway, and GoogleTest, which takes a second to read.
#include "house_pch.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
