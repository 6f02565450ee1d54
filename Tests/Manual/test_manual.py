"""The manual's structure, links, tables and commands. `QuotedCommandTests` also gives each `tercet` command to the real
parser, and `GuideExampleTests` reads the guide's stack files."""

import difflib
import re
import shlex
import subprocess
import unittest

import pages
import sources
import tables
from pages import GUIDE, MANUAL, ROOT

# Released programs name these in their messages.
RELEASED_PAGES = ["certificates.md", "chaos.md", "commands.md", "install.md", "plone.md", "troubleshooting.md"]
# The packages have these directories of deploy beside the manual.
SHIPPED = [ROOT / "deploy" / name for name in ("docs", "examples", "prometheus", "varnish")]
# The other programs that the guide runs. Only the shell's syntax of their commands is checked.
OTHER_PROGRAMS = {"apt", "cd", "cp", "curl", "docker", "done", "export", "pg_ctl", "psql", "sed", "sleep"}
OTHER_PROGRAMS |= {"base64", "cat", "grep", "jq", "mkdir", "mv", "systemctl", "umask", "unset"}


def name(path):
    return str(path.relative_to(ROOT))


def simple_commands(line):
    """The words of each command in a line, without keywords, `sudo`, variables and redirections."""
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    for part in re.split(r"\0(?:;|&&|\|\|?)\0", "\0".join(lexer)):
        part = re.sub(r"^((until|do|sudo(\0-u\0\w+)?|\w+=[^\0]*)\0)*|\0[<>]\0[^\0]*", "", part)
        yield part.split("\0")


def usage_errors(program, words):
    """Compares a command of Tercet's with its help: the subcommands and the names of the options."""
    command = sources.help_of(program)
    while words and (inner := [each for each in command.get("subcommands", []) if each["commandName"] == words[0]]):
        command, words = inner[0], words[1:]
    arguments = command.get("arguments", [])
    if "subcommands" in command and words and not words[0].startswith("-"):
        return [f"there is no command {words[0]}"]
    if any(each["parsingStrategy"] == "allRemainingInput" for each in arguments):
        words = words[: next((index for index, word in enumerate(words) if not word.startswith("-")), None)]
    if "--" in words and any(each["parsingStrategy"] == "postTerminator" for each in arguments):
        words = words[: words.index("--")]
    known = {option["name"] for each in arguments for option in each.get("names", [])}
    given = [word[2:].split("=")[0] for word in words if word.startswith("--")]
    given += [letter for word in words if re.fullmatch(r"-\w+", word) for letter in word[1:]]
    return [f"there is no option {option}" for option in given if option not in known]


def command_errors(line):
    syntax = subprocess.run(["bash", "-n", "-c", line], capture_output=True, text=True, timeout=60)
    if syntax.returncode:
        return [syntax.stderr]
    errors = []
    for program, *words in simple_commands(line):
        if program in ("tercet", "tercetd"):
            errors += usage_errors(program, words)
        elif program not in OTHER_PROGRAMS:
            errors.append(f"the program {program} is not known")
    return errors


def earlier_versions(text):
    """The phrases outside code blocks that name an earlier version of Tercet, or the number of a feature level."""
    _, *earlier = re.findall(r"(?m)^\| (\d+\.\d+)\.\d+ \|", (MANUAL / "upgrading.md").read_text())
    version = f"(?:{'|'.join(map(re.escape, earlier))})"
    phrases = [
        rf"(?:tercetd?`?|version|before|since|older than) {version}(?:\.\d+)?\b(?! (?:s|%|[kMG]i?B))",
        r"(?:feature|from|below|before|at) level (?:is )?(?:below )?\d+",
        r"(?:early|earlier|older) releases?",
    ]
    prose = re.sub(r"(?m)(?<=\n\n)(?:^ {4,}\S.*\n)+|\]\([^)]*\)", "", pages.FENCED.sub("", text))
    return re.findall("|".join(phrases), " ".join(prose.split()), re.IGNORECASE)


class Structure(unittest.TestCase):
    def test_the_guide_is_the_tutorial_and_at_most_twelve_pages(self):
        self.assertLessEqual(len(set(pages.files(GUIDE)) - {GUIDE / "tutorial.md"}), 12)

    def test_the_readme_has_at_most_120_lines(self):
        self.assertLessEqual(len((ROOT / "README.md").read_text().splitlines()), 120)

    def test_each_task_begins_with_an_example(self):
        for page in set(pages.files(GUIDE)) - {GUIDE / "tutorial.md"}:
            opening = re.split(r"\n\n(?:    |```)", page.read_text())[0]
            self.assertLess(len(opening.split()), 60, name(page))

    def test_each_reference_page_has_an_example(self):
        reference = sorted(set(MANUAL.glob("*.md")) - {MANUAL / "README.md"})
        self.assertGreater(len(reference), 20)
        self.assertEqual([name(page) for page in reference if not pages.has_example(page.read_text())], [])

    def test_only_a_code_block_is_an_example(self):
        for text in ["Run:\n\n    tercet status\n", "```yaml\nservices: {}\n```\n"]:
            self.assertTrue(pages.has_example(text), text)
        for text in ["Run `tercet status`.\n", "- A list\n  - with a long\n    item\n", "```\n```\n"]:
            self.assertFalse(pages.has_example(text), text)

    def test_only_the_page_on_upgrading_names_earlier_versions(self):
        for page in set(pages.files(MANUAL)) - {MANUAL / "upgrading.md"}:
            with self.subTest(name(page)):
                self.assertEqual(earlier_versions(page.read_text()), [], "move it to upgrading.md")

    def test_an_earlier_version_is_noticed(self):
        for text in ["Tercet 0.4 did", "before version 0.5.0", "[feature\nlevel](a.md) is below 9", "an older release"]:
            self.assertEqual(len(earlier_versions(text)), 1, text)
        for text in ["restic 0.14", "before 0.3 s", "the feature level rises", "It prints:\n\n    feature level 9\n"]:
            self.assertEqual(earlier_versions(text), [], text)


class Links(unittest.TestCase):
    maxDiff = None

    def test_every_link_leads_to_a_file_and_a_heading(self):
        found = [(page, *link) for page in pages.all_pages() for link in pages.links(page)]
        self.assertGreater(len(found), 200)
        broken = [f"{name(page)}: {name(path)}#{at}" for page, path, at in found if not pages.exists(path, at)]
        self.assertEqual(broken, [])

    def test_the_contents_list_every_page(self):
        listed = {path for path, _ in pages.links(MANUAL / "README.md")} | {MANUAL / "README.md"}
        self.assertEqual(set(pages.files(MANUAL)) - listed, set())

    def test_the_packages_have_what_the_manual_links_to(self):
        # The chaos tests need a checkout anyway.
        for page in set(pages.files(MANUAL)) - {MANUAL / "chaos.md"}:
            for path, _ in pages.links(page):
                self.assertTrue(any(map(path.is_relative_to, SHIPPED)), f"{name(page)}: {name(path)}")

    def test_messages_and_comments_name_pages_that_exist(self):
        named, mention = set(), re.compile(r"([\w./-]*docs/|[\w.-]*/)??((?:guide/)?[a-z-]+\.md)\b")
        for path in pages.files("Sources", "deploy", "Tests/System"):
            if path.suffix not in (".md", ".png"):
                for before, page in mention.findall(path.read_text()):
                    if not before or before.endswith("docs/"):
                        named.add((name(path), page))
        self.assertGreater(len(named), 20)
        self.assertEqual(sorted(each for each in named if not (MANUAL / each[1]).exists()), [])

    def test_the_pages_that_releases_name_stay(self):
        self.assertEqual([page for page in RELEASED_PAGES if not (MANUAL / page).exists()], [])


class Tables(unittest.TestCase):
    def test_the_generated_tables_are_current(self):
        for page, header, values in tables.generated():
            old = page.read_text()
            new = tables.regenerate(old, header, values)
            difference = "\n".join(difflib.unified_diff(old.splitlines(), new.splitlines(), lineterm="", n=0))
            with self.subTest(name(page)):
                self.assertFalse(difference, "run: Tests/Manual/run --rewrite")
                self.assertFalse(tables.UNWRITTEN in old, f"replace each {tables.UNWRITTEN}")

    def test_each_kind_of_warning_has_a_reason_and_is_used(self):
        code = sources.swift("Sources/Interfaces", "Sources/Programs/tercet")
        for case, (subject, reason) in sources.warning_kinds().items():
            with self.subTest(case):
                self.assertTrue(subject and reason, "say what it reports, and on a second line why that is harmless")
                self.assertTrue(re.search(rf"(warn|[wW]arning)\(\s*\.{case}\b", code), "remove the unused kind")

    def test_plan_and_deploy_print_no_warning_without_a_kind(self):
        program = ROOT / "Sources/Programs/tercet"
        commands = [program / f"Commands/{each}.swift" for each in ("Deploy", "PlanCommand", "Change")]
        files = [*commands, *(program / "Plan").glob("*.swift"), *(program / "Images").glob("*.swift")]
        printing = [each.name for each in files if re.search(r'"[^"\n]*warning: ', each.read_text(), re.IGNORECASE)]
        # The forecast's text has the managers' warnings, which had their kinds there.
        self.assertEqual(sorted(printing), ["PlacementForecast+Text.swift", "StandardError+Warnings.swift"])

    def test_rewriting_keeps_written_cells_and_sections(self):
        header = "| Key | Written | Value |"
        table = f"{header}\n|---|---|---|\n"
        old = f"{table}| gone | x | 0 |\n| **a** | kept | 0 |\n\nText\n\n{table}| c | | 0 |\n| a | twice | 0 |\n"
        new = f"{table}| **a** | kept | 1 |\n| b | TODO | 2\\|3 |\n\nText\n\n{table}| c | | 4 |\n"
        self.assertEqual(tables.regenerate(old, header, {"a": "1", "b": "2|3", "c": "4"}), new)

    def test_the_written_tables_have_every_key(self):
        def keys(*places):
            return [key for file, *constants in places for each in constants for key in sources.stack_keys(file, each)]

        expected = {
            "configuration.md": sources.configuration_keys(),
            "monitoring.md": sources.alert_kinds(),
            "databases.md": keys(("DatabaseReader", "keys"), ("DatabaseTuning", "keys")),
            "backups.md": keys(("BackupReader", "keys", "sharedKeys", "s3Keys"), ("VolumeBackupReader", "keys")),
            "builds.md": keys(("BuildReader", "keys", "secretKeys")),
            "certificates.md": keys(("CertificateReader", "keys", "dnsKeys")),
            "ingress.md": keys(("IngressReader", "keys")),
            "purging.md": keys(("PurgerReader", "keys")),
        }
        for page, wanted in expected.items():
            rows = re.findall(r"(?m)^\|.*", (MANUAL / page).read_text())
            listed = set(re.findall(r"\w+", " ".join(re.findall("`(.+?)`", " ".join(rows)))))
            with self.subTest(page):
                self.assertGreater(len(wanted), 3)
                self.assertEqual(set(wanted) - listed, set())

    def test_the_daemons_package_names_the_programs_of_the_table(self):
        fields = dict(re.findall(r"(?m)^(\w+): (.*)", (ROOT / "deploy/debian/tercetd.control").read_text()))
        recommended, suggested = (set(fields[key].split(", ")) for key in ("Recommends", "Suggests"))
        duties = {name: duty for _, duty, _, packages, _ in sources.programs() for name in packages}
        # Only Debian 13 has Docker's client in a package of its own.
        self.assertEqual(recommended | suggested, {*duties, "docker-cli"})
        self.assertLessEqual({name for name, duty in duties.items() if duty in ("node", "manager")}, recommended)

    def test_the_prometheus_rules_use_only_exported_metrics(self):
        used = set(re.findall(r"tercet_\w+", (ROOT / "deploy/prometheus/alerts.yml").read_text()))
        self.assertTrue(used)
        self.assertEqual(used - sources.metrics().keys(), set())


class Commands(unittest.TestCase):
    def test_every_command_of_the_guide_parses(self):
        for page in pages.files(GUIDE):
            text = page.read_text()
            lines = list(pages.commands(text))
            self.assertTrue(lines, name(page))
            for line in lines + re.findall(r"`(tercetd? [^`]+)`", text):
                with self.subTest(name(page), line=line):
                    self.assertEqual(command_errors(line), [])

    def test_a_wrong_command_is_noticed(self):
        for line in [
            "tercet explode",
            "tercet db explode",
            "tercet db psql shop --explode -- -c x",
            "sudo tercetd recover --explode",
            "cd / && A=b tercet exec -z shop/web sh",
            "until tercet status; sleep 5; done",
            "explode <file",
        ]:
            self.assertEqual(len(command_errors(line)), 1, line)
