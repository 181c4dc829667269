"""services.py NAME: books trips with instrumented Flask, requests and gRPC, and writes NAME.*.json."""

import logging
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import export
import flask
import grpc
import requests
from opentelemetry import context, trace
from opentelemetry.exporter.zipkin.json import ZipkinExporter
from opentelemetry.instrumentation.flask import FlaskInstrumentor
from opentelemetry.instrumentation.grpc import GrpcInstrumentorClient, GrpcInstrumentorServer
from opentelemetry.instrumentation.requests import RequestsInstrumentor
from opentelemetry.sdk.trace.export import ConsoleSpanExporter
from werkzeug.serving import make_server

logging.disable(logging.WARNING)
name = sys.argv[1]
spans = export.collect()
tracer = trace.get_tracer("trips")
app = flask.Flask("trips")
FlaskInstrumentor().instrument_app(app, excluded_urls="spans")
for instrumentor in (RequestsInstrumentor, GrpcInstrumentorClient, GrpcInstrumentorServer):
    instrumentor().instrument()
timed_out = threading.Event()


@app.post("/book_flight")
@app.post("/cancel_flight")
@app.post("/book_hotel")
@app.post("/cancel_hotel")
def serve() -> tuple[str, int]:
    if flask.request.json["slow"]:
        timed_out.wait()
    return "", flask.request.json["status"]


@app.post("/spans")
def zipkin() -> tuple[str, int]:
    Path(f"{name}.zipkin.json").write_bytes(flask.request.data)
    return "", 202


def book_car(status: bytes, call: grpc.ServicerContext) -> bytes:
    if status != b"OK":
        call.abort(grpc.StatusCode[status.decode()], "no car")
    return b""


# With one thread, the span of a request ends before that of the next begins.
http = make_server("127.0.0.1", 0, app)
threading.Thread(target=http.serve_forever, daemon=True).start()
url = f"http://127.0.0.1:{http.port}"
cars = grpc.server(ThreadPoolExecutor(1))
methods = {"Book": grpc.unary_unary_rpc_method_handler(book_car)}
cars.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("Cars", methods)])
channel = grpc.insecure_channel(f"127.0.0.1:{cars.add_insecure_port('127.0.0.1:0')}")
cars.start()


def call(step: str, how: str = "") -> None:
    """Only the instrumentation records failures: the span of the step has no status."""
    links = [trace.Link(trace.get_current_span().get_span_context())] if how == "queued" else []
    with tracer.start_as_current_span(step, context.Context() if links else None, links=links):
        timed_out.clear()
        try:
            if step == "book_car":
                channel.unary_unary("/Cars/Book")((how or "OK").encode())
            else:
                body = {"slow": how == "slow", "status": int(how) if how.isdigit() else 200}
                requests.post(f"{url}/{step}", json=body, timeout=(60, 0.2 if body["slow"] else 60))
        except requests.ReadTimeout:
            timed_out.set()
        except grpc.RpcError as error:
            assert error.code().name == how


for trip, outcome, steps in [
    ("booked", "booked", "book_hotel book_car"),
    ("retried", "booked", "book_hotel:503 book_hotel book_car:UNAVAILABLE book_car"),
    ("no-hotel", "cancelled", "book_hotel:409 cancel_flight"),
    ("no-car", "cancelled", "book_hotel book_car:FAILED_PRECONDITION cancel_hotel cancel_flight"),
    ("conflict", "booked", "book_hotel:slow book_hotel:409 book_car"),
    ("bug-refused", "cancelled", "book_hotel:409 cancel_flight:403"),
    ("bug-timeout", "cancelled", "book_hotel:slow cancel_flight"),
    ("bug-ignored", "booked", "book_hotel book_car:NOT_FOUND"),
    ("bug-twice", "booked", "book_hotel:slow book_hotel book_car"),
    ("queued", "cancelled", "book_hotel cancel_hotel:queued cancel_flight:queued"),
]:
    # Zipkin has no links.
    if trip == "queued":
        with requests.Session() as session:
            RequestsInstrumentor.uninstrument_session(session)
            ZipkinExporter(endpoint=f"{url}/spans", session=session).export(spans.get_finished_spans())
    with tracer.start_as_current_span("trip", attributes={"trip": trip, "outcome": outcome}):
        for step in ["book_flight", *steps.split()]:
            call(*step.split(":"))

http.shutdown()
cars.stop(60).wait()
export.write_otlp(spans, f"{name}.otlp.json")
with open(f"{name}.console.json", "w") as out:
    ConsoleSpanExporter(out=out).export(spans.get_finished_spans())
