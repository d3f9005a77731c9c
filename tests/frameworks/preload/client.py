"""client.py SOCKET ARGUMENT...: has the server run a command with this process's streams, directory and environment."""

import json
import os
import socket
import sys

with socket.socket(socket.AF_UNIX) as server:
    server.connect(sys.argv[1])
    for stream in range(3):
        socket.send_fds(server, [b"\0"], [stream])
    server.sendall(json.dumps([os.getcwd(), dict(os.environ), sys.argv[2:]]).encode() + b"\n")
    sys.exit(int(server.recv(16) or 1))
