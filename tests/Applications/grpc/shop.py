"""A gRPC service whose messages are plain bytes: shop.py NAME ADDRESS [CERTIFICATE KEY]. It prints what happens to its calls."""
import concurrent.futures
import sys
import threading

import grpc

name, address, *tls = sys.argv[1:]


def price(message, context):
    context.set_trailing_metadata([("cost-bin", b"\x00\xff"), ("x-request-id", "7")])
    if message == b"none":
        context.abort(grpc.StatusCode.NOT_FOUND, "no such tea: 100% gone")
    return b"%s %d" % (name.encode(), min(context.time_remaining(), 999))


def news(message, context):
    yield b"first"
    context.abort(grpc.StatusCode.DATA_LOSS, "the rest is lost")


def flood(message, context):
    while context.is_active():
        yield bytes(200_000)


def deaf(messages, context):
    ended = threading.Event()
    context.add_callback(ended.set)
    ended.wait(120)
    print("ended:", dict(context.invocation_metadata())["why"], flush=True)
    return b""


server = grpc.server(concurrent.futures.ThreadPoolExecutor(16))
server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("shop.Shop", {
    "Price": grpc.unary_unary_rpc_method_handler(price),
    "News": grpc.unary_stream_rpc_method_handler(news),
    "Flood": grpc.unary_stream_rpc_method_handler(flood),
    "Sum": grpc.stream_unary_rpc_method_handler(lambda messages, context: b"%d" % sum(map(len, messages))),
    "Deaf": grpc.stream_unary_rpc_method_handler(deaf),
    "Chat": grpc.stream_stream_rpc_method_handler(lambda messages, context: (message.upper() for message in messages)),
})])
if tls:
    server.add_secure_port(address, grpc.ssl_server_credentials([(open(tls[1], "rb").read(), open(tls[0], "rb").read())]))
else:
    server.add_insecure_port(address)
server.start()
print("ready", flush=True)
server.wait_for_termination()
