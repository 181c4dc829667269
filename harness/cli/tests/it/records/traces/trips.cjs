// Prints the spans of 10 trips that compensate in the right order, 10 in the wrong one, and 10 concurrently.
const { ROOT_CONTEXT, trace } = require("@opentelemetry/api");
const { JsonTraceSerializer } = require("@opentelemetry/otlp-transformer");
const { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } = require("@opentelemetry/sdk-trace-base");
const { setTimeout: sleep } = require("node:timers/promises");

const spans = new InMemorySpanExporter();
const tracer = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(spans)] }).getTracer("trips");

async function book(trip, ...compensations) {
  const root = tracer.startSpan("trip", { attributes: { trip, outcome: "cancelled" } });
  for (const together of [["book_flight"], ["book_hotel"], ...compensations]) {
    const steps = together.map((name) => tracer.startSpan(name, {}, trace.setSpan(ROOT_CONTEXT, root)));
    await sleep(5);
    steps.forEach((span) => span.end());
  }
  root.end();
}

(async () => {
  for (let n = 0; n < 10; n++) {
    await book(`right-${n}`, ["cancel_hotel"], ["cancel_flight"]);
    await book(`bug-order-${n}`, ["cancel_flight"], ["cancel_hotel"]);
    await book(`concurrent-${n}`, ["cancel_flight", "cancel_hotel"]);
  }
  process.stdout.write(JsonTraceSerializer.serializeRequest(spans.getFinishedSpans()));
})();
