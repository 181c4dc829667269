import asyncio
import dataclasses
import decimal
import enum
import os
import threading

import danso
from support import TestCase


def shape(recorder):
    return [(event["process"], event["type"]) for event in recorder.events()]


class RecorderTest(TestCase):
    def test_an_exception_is_unknown_unless_it_is_listed(self):
        recorder = danso.Recorder()
        for error in [ConnectionRefusedError(), TimeoutError("late"), KeyboardInterrupt()]:
            with self.assertRaises(type(error)), recorder.operation("write", 1, fails=ConnectionRefusedError):
                raise error
        with recorder.operation("write", 1) as operation:
            operation.fail("rejected")
        with recorder.operation("write", 1) as operation:
            operation.unknown("500")
        ends = [(event["process"], event["type"], event["error"]) for event in recorder.events()[1::2]]
        expected = [(0, "fail", "ConnectionRefusedError"), (0, "info", "TimeoutError: late")]
        expected += [(1, "info", "KeyboardInterrupt"), (2, "fail", "rejected"), (2, "info", "500")]
        self.assertEqual(ends, expected)

    def test_outcomes_decide_the_verdict(self):
        for fails, verdict in [((), "valid"), (TimeoutError, "invalid")]:
            recorder = danso.Recorder()
            with self.assertRaises(TimeoutError), recorder.operation("write", 1, fails=fails):
                raise TimeoutError
            for value in [None, 1]:
                with recorder.operation("read") as operation:
                    operation.result = value
            with self.assertLogs("danso"):
                result = danso.check(recorder, "register")
            self.assertEqual(result.verdict, verdict)
            self.assertIn("no write ever succeeded, of 1 tried; the last error was TimeoutError", result.notes)

    def test_tasks_are_processes_and_a_cancellation_is_unknown(self):
        recorder = danso.Recorder()

        async def write():
            with recorder.operation("write", 1):
                await asyncio.Event().wait()

        async def main():
            task = asyncio.ensure_future(write())
            await asyncio.sleep(0)
            async with recorder.operation("read"):
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)

        asyncio.run(main())
        self.assertEqual(shape(recorder), [(0, "invoke"), (1, "invoke"), (0, "info"), (1, "ok")])

    def test_overlapping_operations_of_one_thread_have_different_processes(self):
        recorder = danso.Recorder()
        with recorder.operation("write", 1), recorder.operation("read"):
            self.assertEqual(shape(recorder), [(0, "invoke"), (1, "invoke")])
        for client in ["a", "b", "a"]:
            with recorder.operation("read", client=client):
                pass
        self.assertEqual([process for process, _ in shape(recorder)[4::2]], [2, 3, 2])

    def test_the_order_of_threads_is_that_of_real_time(self):
        recorder, lock, count = danso.Recorder(), threading.Lock(), [0]

        def client():
            for _ in range(200):
                with recorder.operation("fetch-and-increment") as operation, lock:
                    operation.result = count[0]
                    count[0] += 1

        threads = [threading.Thread(target=client) for _ in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        times = [event["time"] for event in recorder.events()]
        self.assertEqual((len(times), times), (1600, sorted(set(times))))
        danso.check(recorder, "fetch-and-increment").assert_valid()

    def test_values_are_copied_as_json(self):
        @dataclasses.dataclass
        class Order:
            state: enum.Enum
            items: list
            price: decimal.Decimal

        order = Order(enum.Enum("State", {"OPEN": "open"}).OPEN, [(1, 2), {3}, {4: None}], decimal.Decimal("1.50"))
        recorder = danso.Recorder()
        with recorder.operation("put", order) as operation:
            operation.result = order
            order.items.clear()
        expected = {"state": "open", "items": [[1, 2], [3], {"4": None}], "price": 1.5}
        self.assertEqual([event["value"] for event in recorder.events()], [expected, expected])

    def test_a_mistake_prevents_a_verdict_even_if_its_error_is_caught(self):
        def bytes_as_result(recorder):
            with recorder.operation("read") as operation:
                operation.result = b"\xff"

        def result_after_the_block(recorder):
            with recorder.operation("read") as operation:
                pass
            operation.result = 1

        def no_block(recorder):
            recorder.operation("read").result = 1

        for mistake in [bytes_as_result, result_after_the_block, no_block]:
            recorder = danso.Recorder()
            self.assertRaises(danso.UsageError, mistake, recorder)
            self.assertRaisesRegex(danso.UsageError, "incomplete: .* of read", danso.check, recorder, "register")

    def test_a_forked_process_cannot_record(self):
        recorder = danso.Recorder()
        child = os.fork()
        if child == 0:
            try:
                recorder.operation("read").__enter__()
            except danso.UsageError:
                os._exit(0)
            finally:
                os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
