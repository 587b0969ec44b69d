"""Reads from a caller's bytecode what it will do with a result."""

import dis
import inspect
from itertools import pairwise
from types import CodeType, FrameType

_POP_TOP, _TO_BOOL, _SEND, _END_SEND = (dis.opmap[name] for name in ("POP_TOP", "TO_BOOL", "SEND", "END_SEND"))
_DROPS = (_POP_TOP, _TO_BOOL, dis.opmap["POP_JUMP_IF_NONE"], dis.opmap["POP_JUMP_IF_NOT_NONE"])
_CONSTANTS = (dis.opmap["LOAD_CONST"], dis.opmap["LOAD_COMMON_CONSTANT"])
_COMPARISONS = (dis.opmap["IS_OP"], dis.opmap["COMPARE_OP"])
_FILLERS = (dis.opmap["CACHE"], dis.opmap["NOP"], dis.EXTENDED_ARG)


def _after(code: bytes, at: int) -> int:
    """The next instruction. One that takes a result is never the last."""
    at += 2
    while at < len(code) - 2 and code[at] in _FILLERS:
        at += 2
    return min(at, len(code) - 2)


def _taker(caller: FrameType) -> tuple[bytes, int]:
    """The instruction that gets the result of the caller's current call or `await`."""
    code, at = caller.f_code.co_code, caller.f_lasti
    if code[at] == _SEND and awaits(caller):
        at += 2 * code[at::2].index(_END_SEND)
    return code, _after(code, at)


def discards(caller: FrameType) -> bool:
    code, at = _taker(caller)
    return code[at] == _POP_TOP


def tests_truth(caller: FrameType) -> bool:
    code, at = _taker(caller)
    return code[at] == _TO_BOOL


def drops(caller: FrameType) -> bool:
    """True if the caller discards the result, or only tests it."""
    code, at = _taker(caller)
    return code[at] in _DROPS or (code[at] in _CONSTANTS and code[_after(code, at)] in _COMPARISONS)


def calls(caller: FrameType, name: str) -> bool:
    """True if the caller's current call names this function or method. Otherwise another function may keep
    the result, as in `held.extend(map(locks.try_acquire, names))`. This is slow."""
    *earlier, call = (each for each in dis.get_instructions(caller.f_code) if each.offset <= caller.f_lasti)
    whole = call.positions
    if whole is None or whole.col_offset is None or not call.opname.startswith("CALL"):
        return False
    # In the source, the callee is the last expression that begins where the call begins.
    places = [each.positions for each in earlier if each.positions is not None and each.positions != whole]
    ends = [_end(each) for each in places if (each.lineno, each.col_offset) == (whole.lineno, whole.col_offset)]
    loads = (each for each in earlier if each.opname in ("LOAD_ATTR", "LOAD_GLOBAL", "LOAD_NAME") and each.argval == name)
    return any(each.positions is not None and [_end(each.positions)] == ends[-1:] for each in loads)


def _end(place: dis.Positions) -> tuple[int | None, int | None]:
    return place.end_lineno, place.end_col_offset


def awaits(caller: FrameType) -> bool:
    """In a plain generator, the same instruction is `yield from`, which passes results on."""
    code = caller.f_code
    return code.co_code[caller.f_lasti] == _SEND and bool(code.co_flags & (inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR))


def only_uses(methods: tuple[str, ...], code: CodeType, call: int) -> bool:
    """True if the result of the call at this offset stays in `code`, which uses only these methods of it. This is slow."""
    steps = [each for each in dis.get_instructions(code) if each.opcode not in _FILLERS]
    uses = [next(each for each in steps if each.offset > call)]
    if uses[0].opname == "STORE_FAST":
        variable = uses[0].argval
        uses = [use for load, use in pairwise(steps) if "LOAD_FAST" in load.opname and variable in _variables(load)]
    return all(each.opname == "LOAD_ATTR" and each.argval in methods for each in uses)


def _variables(load: dis.Instruction) -> tuple[str, ...]:
    return (load.argval,) if isinstance(load.argval, str) else tuple(load.argval)
