"""The manual's generated tables. Run as a program, it rewrites them.

A table's first and last columns come from the sources. The columns between them, the order of the rows and their
division into sections are written in the page, and are kept. A tuple of values fills that many last columns.
"""

import re

import sources
from pages import MANUAL

UNWRITTEN = "TODO"

# The place in a stack file, and the file and constant that list its keys.
STACK_PLACES = {
    "Top level": ("StackReader", "keys"),
    "A service": ("ServiceKeys", "service"),
    "An entry of `depends_on`": ("ServiceKeys", "dependency"),
    "An entry of `env_file`": ("EnvironmentReader", "fileKeys"),
    "`healthcheck`": ("ServiceKeys", "healthcheck"),
    "A port": ("PortReader", "longKeys"),
    "A mount": ("MountReader", "keys"),
    "A mount's `bind`": ("MountReader", "bindKeys"),
    "A mount's `volume`": ("MountReader", "volumeKeys"),
    "A mount's `tmpfs`": ("MountReader", "temporaryKeys"),
    "`logging`": ("ServiceKeys", "logging"),
    "A service's network": ("ServiceKeys", "network"),
    "A service's secret or config": ("SecretMountReader", "keys"),
    "`deploy`": ("ServiceKeys", "deploy"),
    "`update_config`, `rollback_config`": ("ServiceKeys", "update"),
    "`restart_policy`": ("ServiceKeys", "restartPolicy"),
    "`placement`": ("ServiceKeys", "placement"),
    "`resources.limits`": ("ServiceKeys", "limits"),
    "`resources.reservations`": ("ServiceKeys", "reservations"),
    "A volume": ("VolumeDefinitions", "keys"),
    "A network": ("NetworkDefinitions", "keys"),
    "A secret or config": ("SecretDefinitions", "keys"),
}


def quoted(texts):
    return {f"`{name}`": text for name, text in texts.items()}


def stack_keys():
    kinds = {"known": "", "ignored": ", without effect", "unsupported": ", refused"}
    return {
        place + suffix: ", ".join(f"`{key}`" for key in keys)
        for place, at in STACK_PLACES.items()
        for kind, suffix in kinds.items()
        if (keys := sources.stack_keys(*at, kind))
    }


def programs():
    nodes = {"node": "all", "manager": "managers", "tasks": "data", "databases": "database", "cache": "`--varnish`"}
    return {
        ", ".join(f"`{name}`" for name in packages) or f"{title}, from its makers": (
            nodes[duty],
            feature,
            " to ".join(dict.fromkeys(tested)),
        )
        for title, duty, feature, packages, tested in sources.programs()
    }


def generated():
    """Each page, the header of its generated tables, and their last column by the first."""
    return [
        (MANUAL / "commands.md", "| Command | Purpose |", quoted(sources.commands())),
        (MANUAL / "metrics.md", "| Metric | Labels | Meaning |", quoted(sources.metrics())),
        (MANUAL / "troubleshooting.md", "| Code | Meaning | Next step |", quoted(sources.problems())),
        (MANUAL / "monitoring.md", "| Severity and delay | Codes |", sources.severities()),
        (MANUAL / "stack-files.md", "| Place | Keys |", stack_keys()),
        (MANUAL / "warnings.md", "| Warning | Why it is harmless |", dict(sources.warning_kinds().values())),
        (MANUAL / "install.md", "| Packages | Nodes | For | Tested |", programs()),
    ]


def cells(line):
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]


def regenerate(text, header, values):
    """The page with a row for each value, and no other. A new row follows its predecessor among the values."""
    pattern = re.compile(rf"^({re.escape(header)}\n\|[-|]+\n)((?:\|.*\n)*)", re.MULTILINE)
    tables = [[cells(line) for line in body.splitlines()] for _, body in pattern.findall(text)]
    if not tables:
        raise ValueError(f"the page has no table with the header {header}")
    places = {}
    for table in tables:
        for row in list(table):
            key = row[0].strip("*")
            if key in values and key not in places:
                places[key] = table, row
            else:
                table.remove(row)
    table, index = tables[0], 0
    for key, value in values.items():
        if key not in places:
            places[key] = table, [key, *[UNWRITTEN] * (len(cells(header)) - 1)]
            table.insert(index, places[key][1])
        table, row = places[key]
        last = [each.replace("|", r"\|") for each in (value if isinstance(value, tuple) else [value])]
        row[-len(last) :], index = last, table.index(row) + 1
    bodies = ("".join(f"| {' | '.join(row)} |\n".replace("|  |", "| |") for row in table) for table in tables)
    return pattern.sub(lambda match: match[1] + next(bodies), text)


if __name__ == "__main__":
    for page, header, values in generated():
        page.write_text(regenerate(page.read_text(), header, values))
