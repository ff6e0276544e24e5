"""The state of libraries that a forked child would inherit, as callables that a worker runs when it starts."""

from __future__ import annotations

import functools
import logging
import os
import socket
import sys
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ignareo import pickled_values
from ignareo.capture.program import Program
from ignareo.capture.statements import Setting, Statements
from ignareo.state import Process
from ignareo.worker import rebuilding

LOGGER_ATTRIBUTES = ("level", "propagate", "disabled", "filters")


def process(inherited: Mapping[str, str]) -> Process:
    """`inherited` is the environment with which the local cluster was started."""
    names = sorted({*inherited, *os.environ})
    changes = {name: os.environ.get(name) for name in names if os.environ.get(name) != inherited.get(name)}
    return Process(os.getcwd(), [os.fspath(entry) for entry in sys.path], changes, pickled_values.KEY)


def settings(program: Program) -> Iterator[Setting]:
    # `sys.modules` has modules in the order in which their imports ended, except for the script.
    modules = [Statements(program, name) for name in sorted(program.modules, key=lambda name: name == "__main__")]
    for module in modules:
        yield from module.repeated()
    for module in modules:
        yield from module.assigned()
    if timeout := socket.getdefaulttimeout():
        yield Setting("the default timeout", functools.partial(socket.setdefaulttimeout, timeout))
    # `urlopen` installs a default opener, which a worker creates for itself.
    installer = next((name for name, source in program.sources.items() if b"install_opener" in source.text), None)
    if installer and (opener := getattr(sys.modules.get("urllib.request"), "_opener", None)):
        install = functools.partial(sys.modules["urllib.request"].install_opener, opener)
        yield Setting("the opener of urllib", install, installer)
    for logger in (logging.root, *list(logging.root.manager.loggerDict.values())):
        if isinstance(logger, logging.Logger) and _is_configured(logger):
            handlers = [_for_worker(one, program) for one in logger.handlers]
            # A filter or formatter may mask keys, so no record is written without it.
            silent = _configuring(logger, handlers=[logging.NullHandler()], filters=[], propagate=False)
            yield Setting(f"the logger {logger.name}", _configuring(logger, handlers=handlers), substitute=silent)


def _is_configured(logger: logging.Logger) -> bool:
    has_output = any(not isinstance(handler, logging.NullHandler) for handler in logger.handlers)
    has_level = logger.level != (logging.WARNING if logger is logging.root else logging.NOTSET)
    return has_output or has_level or logger.disabled or not logger.propagate or bool(logger.filters)


def _configuring(logger: logging.Logger, **overrides: Any) -> Callable[[], object]:
    attributes = {name: getattr(logger, name) for name in LOGGER_ATTRIBUTES} | overrides
    return functools.partial(rebuilding.configure_logger, logger, attributes)


def _travels(handler: logging.Handler, program: Program) -> bool:
    """Nothing would read the copy of a queue or a buffer, or a file on a node."""
    module = type(handler).__module__
    is_known = module in program.modules or module.partition(".")[0] == "logging"
    keeps_records = hasattr(handler, "queue") or hasattr(handler, "buffer")
    return is_known and not keeps_records and (program.is_local or not isinstance(handler, logging.FileHandler))


def _for_worker(handler: logging.Handler, program: Program) -> logging.Handler:
    """A handler that cannot travel is replaced by one that writes the same text to the task's output."""
    if _travels(handler, program):
        return handler
    if isinstance(target := getattr(handler, "target", None), logging.Handler) and not handler.filters:
        return _for_worker(target, program)
    printing = logging.StreamHandler()
    printing.level, printing.formatter, printing.filters = handler.level, handler.formatter, handler.filters
    return printing
