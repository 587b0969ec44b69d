"""Reads from a caller's bytecode what it will do with a result."""

import dis
import sys
from types import FrameType

_POP_TOP, _SEND, _END_SEND = (dis.opmap[name] for name in ("POP_TOP", "SEND", "END_SEND"))
_NONE_TESTS = (dis.opmap["POP_JUMP_IF_NONE"], dis.opmap["POP_JUMP_IF_NOT_NONE"])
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
    if code[at] == _SEND:
        at += 2 * code[at::2].index(_END_SEND)
    return code, _after(code, at)


def discards(caller: FrameType) -> bool:
    code, at = _taker(caller)
    return code[at] == _POP_TOP


def only_tests_for_none(caller: FrameType) -> bool:
    code, at = _taker(caller)
    return code[at] in _NONE_TESTS or (code[at] in _CONSTANTS and code[_after(code, at)] in _COMPARISONS)


def _so_far(caller: FrameType) -> list[dis.Instruction]:
    return [each for each in dis.get_instructions(caller.f_code) if each.offset <= caller.f_lasti]


def calls(caller: FrameType, name: str) -> bool:
    """True if the caller's current call names this function or method. Otherwise another function may keep
    the result, as in `held.extend(map(locks.try_acquire, names))`. This is slow."""
    *earlier, call = _so_far(caller)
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
    return caller.f_code.co_code[caller.f_lasti] == _SEND


class _Temporary:
    """Finds out how many references __bool__() counts for an object that nothing keeps."""

    references = 0

    def __bool__(self) -> bool:
        _Temporary.references = sys.getrefcount(self)
        return True


bool(_Temporary())


def tests_temporary(references: int, tested: object, caller: FrameType | None) -> bool:
    """For __bool__(): True if the object will be deleted right after this test. Python does not count
    a reference that it borrows from a variable."""
    if caller is None or references > _Temporary.references or any(each is tested for each in caller.f_locals.values()):
        return False
    *_, source, test = _so_far(caller)
    return not source.opname.startswith("LOAD_") and (test.opname == "TO_BOOL" or calls(caller, "bool"))
