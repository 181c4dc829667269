from dataclasses import dataclass, field


@dataclass(order=True)
class Job:
    priority: int
    name: str = field(compare=False)


class Jobs:
    def __init__(self):
        self.jobs = {}

    def submit(self, name, priority):
        self.jobs[name] = Job(priority, name)

    def first(self):
        return min(self.jobs.values()).name
