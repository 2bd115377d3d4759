"""Delays the connections of a cluster, as a network between zones does.

A server listens on another loopback address, and a relay takes its place. So clients and peers are
delayed alike. The relay needs CPU time and its timers count whole milliseconds, so use few clients.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading

SERVER_HOST = "127.0.0.2"


class Network:
    def __init__(self, round_trip_ms: float = 0) -> None:
        self.one_way = round_trip_ms / 2000
        self.servers: list[asyncio.AbstractServer] = []
        if self.one_way:
            self.loop = asyncio.new_event_loop()
            threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def listen_address(self, address: str) -> str:
        """Where a server must listen so that others reach it at `address`."""
        if not self.one_way:
            return address
        host, port = address.split(":")
        listening = asyncio.start_server(self.relay, host, int(port))
        self.servers.append(asyncio.run_coroutine_threadsafe(listening, self.loop).result())
        return f"{SERVER_HOST}:{port}"

    def release_ports(self) -> None:
        while self.servers:
            self.loop.call_soon_threadsafe(self.servers.pop().close)

    async def relay(self, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(to_client):
            from_server, to_server = await asyncio.open_connection(SERVER_HOST, to_client.get_extra_info("sockname")[1])
            await asyncio.gather(self.carry(from_client, to_server), self.carry(from_server, to_client))

    async def carry(self, source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
        def deliver(data: bytes) -> None:
            if not target.is_closing():
                target.write(data)

        with contextlib.suppress(OSError), contextlib.closing(target):
            while data := await source.read(1 << 20):
                self.loop.call_later(self.one_way, deliver, data)
                await target.drain()
            await asyncio.sleep(self.one_way)
