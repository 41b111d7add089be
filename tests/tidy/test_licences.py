#!/usr/bin/env python3
"""tools/bundle refuses what its list of licences lacks, and nothing else."""
import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lib/bundle"))
import licences  # noqa: E402


def notice(*terms):
    return "".join(f"Files: src/{number}\nCopyright: somebody\nLicense: {term}\n\n" for number, term in enumerate(terms)) + "Files: debian/*\nLicense: GPL-2\n"


class Licences(unittest.TestCase):
    def test_harmless_notices_pass(self):
        self.assertIsNone(licences.objection("zlib", notice("Zlib", "GPL-2 or BSD-3-clause", "Expat and ISC"), True))
        self.assertIsNone(licences.objection("gmp", notice("GPL-2+ or LGPL-3+", "GPL-3+"), False))
        self.assertEqual([work for work in licences.WORKS if licences.objection(work, None, False)], [])

    def test_a_new_licence_is_named(self):
        for term, named in ("GPL-2", "GPL"), ("Expat and AGPL-3", "AGPL"), ("SSPL-1 or GPL-3", "SSPL"), ("other", "other"):
            self.assertIn(f"names {named},", licences.objection("libfyaml", notice("Expat", term), False))
        self.assertIn("names text,", licences.objection("zlib", "All rights reserved.", False))

    def test_other_works_are_refused(self):
        self.assertIn("not on the list", licences.objection("readline", notice("Expat"), False))
        self.assertIn("shared library", licences.objection("gmp", None, True))
        licences.WORKS["readline"] = "MIT AND GPL-3.0-only", ""
        self.addCleanup(licences.WORKS.pop, "readline")
        self.assertIn("under GPL-3.0-only", licences.objection("readline", None, False))


if __name__ == "__main__":
    unittest.main()
