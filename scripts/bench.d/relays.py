"""Lines between sites on loopback, which can be made slow or cut without root."""
import asyncio
import functools
import threading


class Lines:
    """A relay in front of each host's port."""

    def __init__(self, hosts: list[str], port: int, target: int) -> None:
        self.round_trip = 0.0  # seconds
        self.round_trip_to: dict[str, float] = {}  # for hosts that have another one
        self.is_cut = False
        self._ports = (b':%d"' % target, b':%d"' % port)
        self._loop = asyncio.new_event_loop()
        self._relays: set[object] = set()  # the loop refers to its tasks only weakly
        self._servers = [self._loop.run_until_complete(asyncio.start_server(functools.partial(self._relay, host, target), host, port))
                         for host in hosts]
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    def close(self) -> None:
        """Frees the ports."""
        async def stop_listening() -> None:
            for server in self._servers:
                server.close()

        asyncio.run_coroutine_threadsafe(stop_listening(), self._loop).result()

    async def _relay(self, host: str, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._relays.add(asyncio.current_task())
        try:
            far_reader, far_writer = await asyncio.open_connection(host, port)
            await asyncio.gather(self._carry(host, reader, far_writer), self._carry(host, far_reader, writer))
        except OSError:
            writer.close()

    async def _carry(self, host: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def deliver(data: bytes) -> None:
            if not writer.is_closing():
                writer.write(data)

        due = 0.0
        try:
            while (data := await reader.read(1 << 18)) and not self.is_cut:
                # A nats-server announces its own address, which the other would dial after a cut.
                if b'"leafnode_urls"' in data:
                    data = data.replace(*self._ports)
                # Always later than the piece before, also when the line has just become faster.
                due = max(due + 1e-6, self._loop.time() + self.round_trip_to.get(host, self.round_trip) / 2)
                self._loop.call_at(due, deliver, data)
        finally:
            writer.close()
