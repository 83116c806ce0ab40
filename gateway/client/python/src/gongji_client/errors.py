"""What a call raises. No person stands in any of these."""

from .model import Problem


class GatewayError(Exception):
    """The base of this package's exceptions."""


class RefusedError(GatewayError):
    """The gateway said no: this call had no effect."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem)
        self.problem = problem

    def __str__(self) -> str:
        return _describe(self.problem)


class UnknownOutcomeError(GatewayError):
    """The call may have had its effect. `problem` is the last one that a node answered, if any did."""

    def __init__(self, request_id: str | None, problem: Problem | None) -> None:
        super().__init__(request_id, problem)
        self.request_id = request_id
        self.problem = problem

    def __str__(self) -> str:
        advice = "Outcome unknown: retry the same request with the same request_id. 结果未知，请用原请求号重发。"
        return f"{advice} {_describe(self.problem)}" if self.problem else advice


class NoticeError(GatewayError):
    """The region has not sent this to this platform just now. Nothing of it may be believed."""


def _describe(problem: Problem) -> str:
    where = f" at {problem.field}" if problem.field else ""
    return f"{problem.code} ({problem.status}){where}: {problem.detail} {problem.detail_zh}"
