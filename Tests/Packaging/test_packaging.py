"""The helpers of `deploy/package`, on the build of `deploy/build` and on small builds that the tests write."""

import json
import os
import re
import shlex
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("TERCET_BIN") or ROOT / ".build/debug")
if not (BUILD / "tercet.product").exists():
    BUILD = ROOT / ".build/debug"
NOTICES = {
    "SwiftNIO": "The SwiftNIO Project",
    "Foundation": "Lemire",
    "ICU": "UNICODE LICENSE",
    "libyaml": "Simonov",
    "llhttp": "Indutny",
    "musl": "Felker",
    "uSHET": "2014 Thomas Nixon",
    "zlib": "Gailly",
}


class Case(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="with space "))).resolve()

    def write(self, name, text=""):
        file = self.directory / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return str(file)


class BundledCode(Case):
    def describe(self, program, status=0):
        """Returns the messages, the versions and the licence texts."""
        command = [ROOT / "deploy/debian/bundled", program, self.directory]
        result = subprocess.run(command, capture_output=True, text=True, timeout=300)
        self.assertEqual(result.returncode, status, result.stderr)
        files = [self.directory / f"bundled-{name}.txt" for name in ("versions", "licences")]
        return result.stderr, *(file.read_text() if file.exists() else None for file in files)

    def build_with_new_dependency(self):
        for file in BUILD / "description.json", *BUILD.glob("swift-version-*.txt"):
            self.write(f"linux/release/{file.name}", file.read_text())
        dependency = {
            "packageRef": {"identity": "new", "location": "https://example.org/new.git"},
            "state": {"checkoutState": {"version": "1.2.3", "revision": "abc"}},
            "subpath": "new",
        }
        self.write("workspace-state.json", json.dumps({"object": {"dependencies": [dependency]}}))
        source = self.write("checkouts/new/Sources/CNew/a.c", "/* Permission to use a.c */\nint code;")
        self.write("linux/release/CNew.build/a.c.d", "dependencies: " + source.replace(" ", "\\ "))
        linked = self.write("linux/release/CNew.build/a.c.o")
        self.write("linux/release/tercet.product/Objects.LinkFileList", shlex.quote(linked))
        return self.write("linux/release/tercet")

    def test_each_program_lists_the_code_that_it_links(self):
        for program in "tercet", "tercetd":
            messages, versions, texts = self.describe(BUILD / program)
            self.assertNotIn("deploy/debian/bundled", messages)
            for name in "swift-runtime", "Foundation", "ICU", "swift-nio", "yams", "llhttp", "zlib":
                self.assertRegex(versions, rf"(?m)^{name} +\d+\.\d+")
            self.assertEqual(len(re.findall(r"(?m)^BoringSSL +[0-9a-f]{40} ", versions)), 2)
            self.assertEqual("hummingbird" in versions, program == "tercetd")
            self.assertNotIn("swift-nio-transport-services", versions)
            self.assertRegex(versions, r"(?m)^uSHET +[0-9a-f]{40} ")
            for name, words in NOTICES.items():
                self.assertTrue(words in texts, f"the licence texts of {program} lack the notice of {name}")

    def test_new_dependency_needs_no_entry(self):
        self.write("checkouts/new/LICENSE.md", "The new terms")
        self.write("checkouts/new/NOTICE", "The new notice")
        messages, versions, texts = self.describe(self.build_with_new_dependency())
        self.assertRegex(versions, r"new +1.2.3 +https://example.org/new.git at abc")
        self.assertRegex(texts, r"(?s)The new terms.*The new notice.*Permission to use a.c \*/$")
        self.assertIn("CNew may hold another project's code", messages)

    def test_dependency_without_a_licence_is_refused(self):
        self.assertIn("new has no file LICENSE", self.describe(self.build_with_new_dependency(), status=1)[0])

    def test_dependency_that_changed_after_the_build_is_reported(self):
        self.write("checkouts/new/LICENSE", "The new terms")
        os.utime(program := self.build_with_new_dependency(), (1, 1))
        self.assertIn("new changed after", self.describe(program)[0])

    def test_unpacked_program_keeps_its_files(self):
        for name in "versions", "licences":
            self.write(f"usr/share/doc/tercet/bundled-{name}.txt", name)
        self.assertEqual(self.describe(self.write("usr/bin/tercet")), ("", "versions", "licences"))

    def test_copied_program_gets_a_warning_and_no_guess(self):
        messages, *files = self.describe(self.write("bin/tercet"))
        self.assertIn("is not in its build directory", messages)
        self.assertEqual(files, [None, None])


class Progress(Case):
    def test_silent_build_says_what_is_left(self):
        needs = {"Core": [], "Unused": [], "tercet": ["Core"], "tercetd": ["Core"]}
        commands = {
            name: {
                "moduleName": name,
                "sources": [self.write(f"{name}.swift", "code" * (2 if name == "Core" else 1))],
                "objects": [f"{self.directory}/{name}.o"],
                "moduleOutputPath": f"{self.directory}/{name}.swiftmodule",
                "tempsPath": f"{name}.build",
            }
            for name in needs
        }
        commands["Core"]["sources"].append(f"{self.directory}/not_generated_yet.swift")
        plan = json.dumps({"targetDependencyMap": needs, "swiftCommands": commands})
        command = ["timeout", "60", ROOT / "deploy/debian/progress", self.directory, "0.05"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

            def expect(text):
                self.assertTrue(any(text in line for line in process.stdout), text)

            expect("Left: not known")
            self.write("linux/release/description.json", plan)
            expect("3 of 3 Swift modules, 100% of the code (largest: Core, tercet, tercetd)")
            core = self.write("Core.o")
            expect("2 of 3 Swift modules, 50%")
            self.write("tercet.o")
            self.write("tercetd.o")
            expect("Left: linking")
            os.utime(core, (1, 1))
            expect("3 of 3")
            print("10 min 48 s  [946/959] Compiling Core", file=process.stdin, flush=True)
            expect("10 min 48 s  Compiling Core")
            self.assertIn("error: last words", process.communicate("error: last words")[0])
        self.assertEqual(process.returncode, 0)
