#!/usr/bin/env python3
"""Writes a line for each number that a container reports: the time, its member, its name and the number."""

import socket
import time


def main() -> None:
    with socket.create_server(("10.87.0.254", 9000)) as server, open("reports", "a", buffering=1) as reports:
        while True:
            connection, (address, _) = server.accept()
            with connection:
                connection.settimeout(0.5)
                try:
                    words = connection.recv(100).decode().split()
                except OSError:
                    continue
                if len(words) == 2:
                    print(f"{time.time():.2f} node{address.rsplit('.', 1)[1]}", *words, file=reports)


if __name__ == "__main__":
    main()
