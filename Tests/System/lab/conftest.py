import signal

import pytest


@pytest.fixture(autouse=True)
def time_limit(request, running_lab):
    """Fails a test after its module's LIMIT_MINUTES. The lab's start does not count."""
    minutes = getattr(request.module, "LIMIT_MINUTES", 5)
    previous = signal.signal(signal.SIGALRM, lambda *_: pytest.fail(f"the test did not end within {minutes} minutes"))
    signal.alarm(60 * minutes)
    yield
    signal.alarm(0)
    signal.signal(signal.SIGALRM, previous)
