from release import BELOW_MINIMUM, STOPPED


def pytest_addoption(parser):
    parser.getgroup("tercet").addoption(
        "--from",
        dest="release",
        choices=BELOW_MINIMUM,
        help=f"the release that the stopped upgrade starts from (default: {' and '.join(STOPPED)})",
    )
