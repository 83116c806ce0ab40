"""The result of the cashier's two calls. Programs import it from gongji_client."""

from dataclasses import KW_ONLY, dataclass, field
from decimal import Decimal
from typing import Literal

from .errors import GatewayError, RefusedError, UnknownOutcomeError
from .model import Payment


@dataclass(frozen=True)
class Settlement:
    """The result of settle or reverse. Until it is `final`, collect nothing, and repeat the call later.

    Only the first five fields count as positional arguments and for equality, because released programs rely on that.
    """

    state: Literal["paid", "not_paid", "pending"]
    """The result for programs that know only these values. Every other result is "pending" here, even a final one."""
    cash_due: Decimal | None = None
    """The amount to collect. Only a final result of settle has it. It never includes a shortfall."""
    reason: str | None = None
    """Why the bill is not paid or pending, such as an error code, a decline code, "in_progress" or "no_response"."""
    payment: Payment | None = None
    """The payment, if one is known."""
    cause: GatewayError | None = None
    """The call that failed, if any. Its text is a message for the staff."""
    _: KW_ONLY
    final: bool = field(default=False, compare=False)
    """Whether the call need not be repeated."""
    result: str = field(default="pending", compare=False)
    """One of "paid", "not_paid", "already_paid", "reversed", "refund_failed" and "pending"."""
    relatives_paid: Decimal | None = field(default=None, compare=False)
    """What relatives pay under this request, including a shortfall. Only a final result has it."""
    others_paid: Decimal | None = field(default=None, compare=False)
    """What other payments have confirmed for the bill, if the region has stated that."""
    message: str | None = field(default=None, compare=False)
    """A text for the patient or the cashier, if the region has sent one."""
    message_zh: str | None = field(default=None, compare=False)
    """The same text in Chinese."""


def pending_after(error: GatewayError, payment: Payment | None) -> Settlement:
    """Return the result of a call that has failed."""
    problem = error.problem if isinstance(error, RefusedError | UnknownOutcomeError) else None
    if problem is None:
        return Settlement("pending", None, "no_response", payment, error)
    return Settlement(
        "pending", None, problem.code, payment, error, message=problem.detail, message_zh=problem.detail_zh
    )
