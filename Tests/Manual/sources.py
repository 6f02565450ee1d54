"""Collects what the programs and their sources already say: commands, metrics, problem codes and keys."""

import functools
import json
import os
import re
import subprocess

from pages import ROOT, files

LITERAL = r'"((?:[^"\\\n]|\\.)*)"'


def swift(*directories):
    return "\n".join(path.read_text() for path in files(*directories, suffix=".swift"))


def literals(text):
    return re.findall(LITERAL, text)


@functools.cache
def help_of(program):
    command = [f"{os.environ['TERCET_BIN']}/{program}", "--experimental-dump-help"]
    return json.loads(subprocess.check_output(command, timeout=60))["command"]


def commands():
    """The purpose of each command that has no subcommands."""

    def leaves(command, path):
        for each in command.get("subcommands", []):
            name = [*path, each["commandName"]]
            if "subcommands" in each:
                yield from leaves(each, name)
            elif name != ["help"]:
                yield " ".join(name), each["abstract"]

    return dict(leaves(help_of("tercet"), []))


def metrics():
    """The help text of each metric. No single scrape has them all, because many need a job, a backup or a receiver."""
    text = swift("Sources/Interfaces", "Sources/Runtime", "Sources/Programs/tercetd")
    name = r'"((?:tercet|process)_[^"]*)"'
    helps = dict(re.findall(rf"{name}[,:]\s*(?:\.\w+,\s*)?(?:help:\s*)?{LITERAL}", text))
    if silent := set(re.findall(name, text)) - helps.keys():
        raise ValueError(f"no help text follows the names of these metrics: {sorted(silent)}")
    return helps


def problems():
    """The next step of each problem code, as `tercet status` prints it."""
    codes = (ROOT / "Sources/Core/Cluster/Problems/ProblemCode.swift").read_text()
    advice = (ROOT / "Sources/Interfaces/ServerSupport/View/ProblemCode+Advice.swift").read_text()
    steps = {}
    for cases, body in re.findall(r"case (\.[\w., ]+):(.*?)(?=\n    case |\n    })", advice, re.DOTALL):
        step = "".join(literals(body)).replace(r"\(subject)", "NAME").replace(r"\(node)", "NODE")
        step = re.sub(r"(tercet (?:logs|restart|rollback|job \w+)) NAME", r"\1 STACK/SERVICE", step)
        step = step.replace("certificate renew NAME", "certificate renew STACK/NAME")
        steps |= dict.fromkeys(re.findall(r"\w+", cases), step)
    return {code: steps[case] for case, code in re.findall(rf"\.(\w+): {LITERAL}", codes)}


def warning_kinds() -> dict[str, tuple[str, str]]:
    """What each kind of a deploy's warnings reports, and why that is harmless."""
    text = (ROOT / "Sources/Core/StackSpecification/DeployWarning.swift").read_text()
    kinds = {}
    for comment, case in re.findall(r"((?:    /// .*\n)*)    case (\w+)", text):
        subject, *reason = [line.removeprefix("    /// ") for line in comment.splitlines()] or [""]
        kinds[case] = subject, " ".join(reason)
    return kinds


def severities() -> dict[str, str]:
    """The problem codes of each severity and alert delay, the most urgent first."""
    codes = (ROOT / "Sources/Core/Cluster/Problems/ProblemCode.swift").read_text()
    table = (ROOT / "Sources/Interfaces/APIDocuments/ProblemCode+Severity.swift").read_text()
    ratings = {}
    for cases, severity, delay in re.findall(r"case (\.[\w.,\s]+):\s*\(\.(\w+), (\w+)\)", table):
        rank = ["critical", "warning", "advice"].index(severity)
        ratings |= dict.fromkeys(re.findall(r"\w+", cases), (rank, float(delay.replace("nil", "inf")), severity))
    rows: dict[str, list[str]] = {}
    named = re.findall(rf"\.(\w+): {LITERAL}", codes)
    for (_, seconds, severity), code in sorted((ratings[case], code) for case, code in named):
        size, unit = (3600, "h") if seconds >= 3600 else (60, "min") if seconds >= 60 else (1, "s")
        delay = {0: "at once", float("inf"): "no alert"}.get(seconds, f"{seconds / size:g} {unit}")
        rows.setdefault(f"{severity}, {delay}", []).append(f"`{code}`")
    return {rating: ", ".join(names) for rating, names in rows.items()}


def programs():
    """The rows of `HostProgram`: title, duty, feature, packages and tested versions."""
    text = (ROOT / "Sources/Interfaces/APIDocuments/HostProgram.swift").read_text()
    row = rf"Row\(\s*{LITERAL},\s*\.(\w+),\s*{LITERAL},\s*\[(.*?)\][^()]*(?:\((.*?)\))?\)"
    rows = [(*words, literals(packages), literals(tested)) for *words, packages, tested in re.findall(row, text)]
    if len(rows) != text.count("Row("):
        raise ValueError("a row of HostProgram cannot be read")
    return rows


def stack_keys(file, constant, kind="known"):
    """The literal keys in the declaration of one constant of the stack file's readers."""
    text = (ROOT / f"Sources/Interfaces/StackFile/{file}.swift").read_text()
    declaration = re.search(rf"static let {constant} =(.*?)\n(?=\n|  \S|}})", text, re.DOTALL)[1]
    known, *others = re.split(r"\b(ignored|unsupported|harmless):", declaration)
    if kind == "known":
        return literals(known)
    return re.findall(rf"{LITERAL}:", others[others.index(kind) + 1]) if kind in others else []


def configuration_keys():
    lists = re.findall(r"\.expect\(\[(.*?)\]\)", swift("Sources/Programs/tercetd"), re.DOTALL)
    return literals("".join(lists))


def alert_kinds():
    text = swift("Sources/Interfaces/ServerSupport/Alerts")
    return re.findall(r'(?:Finding\(\s*[^,]+,\s*|(?::|return)\s+(?:named)?\(|Kind = )"([a-z_]+)"', text)
