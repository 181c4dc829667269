"""Collects the spans of the OpenTelemetry SDK, and writes them as OTLP JSON."""

from pathlib import Path

from google.protobuf.json_format import MessageToJson
from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import SpanLimits, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter


def collect() -> InMemorySpanExporter:
    # The attributes of exceptions contain local paths.
    limits = SpanLimits(max_event_attributes=0)
    provider = TracerProvider(resource=Resource({"service.name": "trips"}), span_limits=limits)
    spans = InMemorySpanExporter()
    provider.add_span_processor(SimpleSpanProcessor(spans))
    trace.set_tracer_provider(provider)
    return spans


def write_otlp(spans: InMemorySpanExporter, path: str) -> None:
    Path(path).write_text(MessageToJson(encode_spans(spans.get_finished_spans()), indent=None) + "\n")
