"""A client of shop.py: calls.py ADDRESS SCOPE one|all [CA]. 'one' prints what a call gets, and 'all' checks every kind of call."""
import itertools
import queue
import sys
import time

import grpc

address, scope, what, *ca = sys.argv[1:]
options = [("grpc.enable_http_proxy", 0), ("grpc.enable_retries", 0)]
channel = (grpc.secure_channel(address, grpc.ssl_channel_credentials(open(ca[0], "rb").read()), options) if ca
           else grpc.insecure_channel(address, options))
there = {"metadata": [("scope", scope)], "timeout": 50}
price = channel.unary_unary("/shop.Shop/Price")


def outcome(call):
    try:
        return "OK", call()
    except grpc.RpcError as error:
        return error.code().name, error.details()


def expect(got, wanted):
    assert got == wanted, f"{got} is not {wanted}"


if what == "one":
    print(*outcome(lambda: price(b"tea", **there).decode()))
    sys.exit()

reply, whole = price.with_call(b"tea", **there)
assert reply.split()[0] == scope.encode() and 1 <= int(reply.split()[1]) <= 50, reply
expect(dict(whole.trailing_metadata()), {"cost-bin": b"\x00\xff", "x-request-id": "7"})
expect(outcome(lambda: price(b"none", **there)), ("NOT_FOUND", "no such tea: 100% gone"))
expect(channel.stream_unary("/shop.Shop/Sum")(iter([bytes(500_000)] * 8), **there), b"4000000")
news = channel.unary_stream("/shop.Shop/News")(b"", **there)
expect((next(news), outcome(lambda: next(news))), (b"first", ("DATA_LOSS", "the rest is lost")))

said = queue.Queue()
chat = channel.stream_stream("/shop.Shop/Chat")(iter(said.get, None), **there)
said.put(b"one")
expect(next(chat), b"ONE")
unread = channel.unary_stream("/shop.Shop/Flood")(b"", **there)
next(unread)

# The upload is cancelled once every buffer on its way is full.
sent = itertools.count()
deaf = channel.stream_unary("/shop.Shop/Deaf")
upload = deaf.future((bytes(100_000) for _ in sent), metadata=[("scope", scope), ("why", "cancelled")])
before = None
while before != (before := repr(sent)):
    time.sleep(1)
upload.cancel()
expect(outcome(lambda: deaf(iter([]), metadata=[("scope", scope), ("why", "late")], timeout=2))[0], "DEADLINE_EXCEEDED")

many = [price.future(b"tea", **there) for _ in range(400)]
expect({call.result().split()[0] for call in many}, {scope.encode()})
said.put(b"two")
said.put(None)
expect(list(chat), [b"TWO"])
unread.cancel()
