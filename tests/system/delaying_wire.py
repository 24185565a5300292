#!/usr/bin/python3
"""Connects two network interfaces and delays every frame.

usage: delaying_wire.py INTERFACE INTERFACE SECONDS JITTER

Each delay is up to JITTER seconds shorter or longer, at random. Frames keep their order.
"""

import collections
import random
import select
import socket
import sys
import time

SOL_PACKET, PACKET_VNET_HDR, PACKET_OUTGOING, ETH_P_ALL = 263, 15, 4, 3
FRAME_MAX = 1 << 17  # Frames that the kernel has not segmented yet are larger than on a real wire.


def end(interface):
    """Opens a socket for raw frames with a header that describes the offloading which the hardware would do."""
    it = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
    it.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
    it.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 23)
    it.bind((interface, 0))
    it.setblocking(False)
    return it


def frames(source):
    while True:
        try:
            frame, sender = source.recvfrom(FRAME_MAX)
        except BlockingIOError:
            return
        if sender[2] != PACKET_OUTGOING:
            yield frame


def main(one, other, seconds, jitter):
    ends = end(one), end(other)
    across = {ends[0]: ends[1], ends[1]: ends[0]}
    under_way = collections.deque()  # A frame that is due waits for those before it.
    while True:
        wait = max(0.0, under_way[0][0] - time.monotonic()) if under_way else None
        for source in select.select(ends, [], [], wait)[0]:
            for frame in frames(source):
                under_way.append((time.monotonic() + seconds + random.uniform(-jitter, jitter), across[source], frame))
        while under_way and under_way[0][0] <= time.monotonic():
            _, target, frame = under_way.popleft()
            try:
                target.send(frame)
            except OSError:
                pass  # The other end is full or down, so the frame is lost, as on a real wire.


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], float(sys.argv[3]), float(sys.argv[4]))
