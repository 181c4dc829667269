"""Computes the results of SparkClient.java without Spark."""

BUCKETS = 101
GROUPS = 4


class Jobs:
    """The result of a job depends only on its input."""

    def aggregate(self, job: str, first: int, count: int) -> dict[str, set[tuple[int, int]]]:
        sums = [0] * BUCKETS
        for number in range(first, first + count):
            sums[number % BUCKETS] += number
        totals = {(group, sum(each**2 for each in sums[group::GROUPS])) for group in range(GROUPS)}
        return {"collected": totals, "accumulated": totals}
