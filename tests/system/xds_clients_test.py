#!/usr/bin/python3
"""The current gRPC libraries of Python, Go, Java and Node follow the xDS server. `tests/run tools` runs this test."""

import cases
import xds_test


class Python(xds_test.GrpcFollows, xds_test.Case):
    kind = "python"


class Go(xds_test.GrpcFollows, xds_test.Case):
    kind = "go"


class Java(xds_test.GrpcFollows, xds_test.Case):
    kind = "java"


class Node(xds_test.GrpcFollows, xds_test.Case):
    kind = "node"


if __name__ == "__main__":
    cases.main()
