"""A plan of the output of `tercet inspect` finds no change, for every example and for public stack files.

The nodes are drained, so nothing is pulled or run. The stack files are copied, and each file that they name gets the
same content. Needs 'deploy/install providers', for PyYAML.
"""

import json
import re
import shlex
import shutil
from dataclasses import dataclass
from pathlib import Path

import cluster
import lab
import pytest
from checks import Failure, check, say, wait_until
from labs import Flavour

WORK = lab.DIRECTORY / "inspected"
CONTENT = "A=placeholder\n"
PASSWORD = "0123456789abcdef"
PLONE = "examples/plone/stack.yml"
EXAMPLE_VARIABLES = {
    "ACME_AUTHORITY": str(WORK / "content"),
    "ACME_DIRECTORY": "https://127.0.0.1:9/directory",
    "BACKEND_IMAGE": "backend",
    "INGRESS_NAME_SERVER": "127.0.0.1",
    "INGRESS_NAMES": "www.site.test",
    "OTLP_ENDPOINT": "http://127.0.0.1:9",
    "PLONE_ADDRESS": f"{lab.host(100)}/24",
    "PLONE_EMAIL": "a@site.test",
    "PLONE_HOST": "www.site.test",
    "PLONE_URL": "https://www.site.test/",
    "SITE_ADDRESS": f"{lab.host(100)}/24",
    "SITE_HOST": "www.site.test",
    "STACK_NAME": "site",
} | dict.fromkeys(
    "DB_PASSWORD PLONE_ADMIN_PASSWORD PLONE_BACKUP_PASSPHRASE PLONE_DB_PASSWORD POSTGRES_PASSWORD SECRET_KEY".split(),
    PASSWORD,
)
# The Plone example makes these secrets from variables.
PLONE_SECRETS = {
    "SECRET_BACKUP_PASSPHRASE_FILE": PASSWORD,
    "SECRET_DB_PASSWORD_FILE": PASSWORD,
    "SECRET_PGPASS_FILE": f"db:5432:plone:plone:{PASSWORD}",
}

ON_ONE_NODE = "{deploy: {placement: {constraints: [node.hostname == a]}}}"
# The edits that the refusals of these public files ask for.
OVERRIDES = {
    "heaton-adguard.yml": "services: {adguard: {network_mode: !reset null}}",
    "wordbook.yml": "volumes: {uploads: {x-disposable: true}}",
    "zenstats.yml": f"services: {{traefik: {ON_ONE_NODE}, web: {ON_ONE_NODE}}}",
}


@dataclass
class Drained(Flavour):
    def create(self, resources):
        lab.run("up")
        wait_until("all nodes are ready", cluster.are_nodes_ready)
        for zone in lab.DATA_ZONES:
            lab.tercet("drain", "--detach", zone)
        WORK.mkdir()
        (WORK / "content").write_text(CONTENT)


pytestmark = [pytest.mark.full, pytest.mark.lab(Drained())]


def run(variables, *arguments):
    settings = [f"{name}={value}" for name, value in variables.items()]
    return lab.complete(("exec", "a", "env", *settings, "tercet", *map(str, arguments)), (0, 1, 2))


def parse(text):
    """Every scalar is text."""
    # Every run collects this module, also without PyYAML.
    import yaml

    return yaml.load(text, yaml.BaseLoader)


def hidden_values(masked, revealed):
    """Pairs the variables in a stack file with the values in the same places of its revealed form."""
    if isinstance(masked, dict):
        return {name: value for key in masked for name, value in hidden_values(masked[key], revealed[key]).items()}
    if isinstance(masked, list):
        return {
            name: value for pair in zip(masked, revealed, strict=True) for name, value in hidden_values(*pair).items()
        }
    if not (variable := re.fullmatch(r"\$\{(\w+)\?}", masked)):
        return {}
    if masked == revealed:
        return {variable[1]: WORK / "content"}
    text = shlex.join(revealed) if isinstance(revealed, list) else revealed
    return {variable[1]: text.replace("$$", "$")}


def check_round_trip(stack, contents=None):
    """`contents` has the secrets whose content is not the usual one, by variable."""
    masked = cluster.tercet("inspect", stack).stdout
    revealed = cluster.tercet("inspect", stack, "--reveal").stdout
    values = hidden_values(parse(masked), parse(revealed))
    for name, content in (contents or {}).items():
        values[name] = WORK / name
        values[name].write_text(content)
    (WORK / "inspected.yml").write_text(masked)
    plan = run(values, "plan", WORK / "inspected.yml", "--resolve-image", "never", "--json")
    # A database's parameters come into force once Postgres has accepted them, which may have happened meanwhile.
    if plan.returncode != 0 and cluster.tercet("inspect", stack).stdout != masked:
        check_round_trip(stack, contents)
        return
    if plan.returncode != 0:
        raise Failure(f"the plan of {stack} exits with {plan.returncode}:\n{plan.stdout}{plan.stderr}\n{masked}")
    check(json.loads(plan.stdout)["changes"] == [], f"the plan of {stack} finds no change, with {len(values)} values")


def write_named_files(file):
    for section in "secrets", "configs":
        for definition in (parse(file.read_text()).get(section) or {}).values():
            name = definition.get("file", "") if definition else ""
            if name and "$" not in name:
                write_file(file.parent / name)


def write_file(path):
    if not path.resolve().is_relative_to(WORK):
        raise Failure(f"{path} is outside the test's directory")
    path.resolve().parent.mkdir(parents=True, exist_ok=True)
    path.resolve().write_text(CONTENT)


def deploy(stack, files, variables, *options):
    """Creates the secrets and paths that the files expect."""
    for file in files:
        write_named_files(file)
    arguments = ["deploy", "--detach", "--resolve-image", "never", *(f"--compose-file={file}" for file in files), stack]
    while (result := run(variables, *arguments, *options)).returncode != 0:
        secrets = re.findall(r"create it with `tercet (secret|config) create (\S+) FILE`", result.stderr)
        paths = [Path(path) for path in re.findall(rf"{WORK}/[\w./-]*\w", result.stderr) if not Path(path).exists()]
        if not secrets and not paths:
            raise Failure(f"{files[-1].name} does not deploy:\n{result.stderr}")
        for kind, name in secrets:
            cluster.tercet(kind, "create", name, str(WORK / "content"))
        for path in paths:
            path.mkdir(parents=True, exist_ok=True)


def remove(stack):
    for database in cluster.status()["databases"]:
        cluster.tercet("db", "remove", database["name"], "--confirm", database["name"], "--detach")
    cluster.tercet("remove", stack, "--yes", "--detach")


def test_examples(running_lab):
    root = WORK / "deploy"
    for directory in "examples", "providers":
        shutil.copytree(lab.EXAMPLES.parent / directory, root / directory)
    shutil.copy(Path(__file__).parents[1] / "site/public/generated.yml", root / "examples/plone")
    # No registry is in reach for the base image.
    (root / "examples/django/Dockerfile").write_text("FROM scratch\nCOPY Dockerfile /\n")
    examples = [
        ["examples/shop/stack.yml"],
        ["examples/django/compose.yaml", "examples/django/tercet.yaml"],
        ["examples/plone/generated.yml", "examples/plone/cookieplone.yml"],
        [PLONE],
    ]
    files = [
        str(file.relative_to(root))
        for pattern in ("examples/*/*.y*ml", "providers/*.yml")
        for file in root.glob(pattern)
    ]
    examples += [[PLONE, file] for file in sorted(files) if not any(file in example for example in examples)]
    for example in examples:
        say(" ".join(example))
        options = ["--build"] if "django" in example[0] else []
        deploy("site", [root / file for file in example], EXAMPLE_VARIABLES, *options)
        check_round_trip("site", PLONE_SECRETS if PLONE in example else None)
        remove("site")


@pytest.fixture
def public_stacks(pytestconfig, running_lab):
    return shutil.copytree(pytestconfig.option.public_stacks, WORK / "public/stacks")


def test_public_stacks(public_stacks):
    files = sorted(public_stacks.glob("*.yml"))
    check(files, f"the directory has {len(files)} stack files")
    for file in files:
        stack, listing = file.stem.replace(".", "-"), file.with_suffix(".env")
        lines = listing.read_text().splitlines() if listing.exists() else []
        parts = [file]
        if file.name in OVERRIDES:
            parts.append(file.with_suffix(".override"))
            parts[-1].write_text(OVERRIDES[file.name])
        deploy(stack, parts, dict(line.split("=", 1) for line in lines if "=" in line))
        check_round_trip(stack)
        remove(stack)
