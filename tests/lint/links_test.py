#!/usr/bin/env python3
"""Checks Markdown links with their anchors, and the pages and headings of docs/ that any other text names."""

import os
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOREIGN_FOLDER = re.compile(r"build|artifacts|nokv-data|node_modules|__pycache__|\.(?!ci$).*")
# A page, or a heading and its page: "Wrong clocks" in docs/operate/troubleshooting.md.
MENTION = re.compile(r'(?:"([A-Z][^"\\\n]*)\\?" in )?(?<![\w-])(docs/[\w/-]+\.md)(?:#([\w-]+))?')


def load_tree():
    """Returns the text of each file by its path."""
    tree = {}
    for folder, subfolders, names in os.walk(ROOT):
        subfolders[:] = [name for name in subfolders if not FOREIGN_FOLDER.fullmatch(name)]
        for path in (Path(folder, name) for name in names):
            if path.is_file() and path.stat().st_size < 1 << 20:  # Larger files are data, not sources.
                tree[str(path.relative_to(ROOT))] = path.read_text(encoding="utf-8", errors="replace")
    return tree


def prose(text):
    return re.sub(r"(?ms)^ *```.*?^ *```", "", text)


def anchor_of(heading):
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def anchors(text):
    return [anchor_of(heading) for heading in re.findall(r"(?m)^#+ (.*)", prose(text))]


def references(path, text):
    """Yields each target's path from the root, and a pattern for its anchor."""
    if path.endswith(".md"):
        for target, anchor in re.findall(r"\]\(([^)#]*)#?([^)]*)\)", prose(text)):
            if "://" not in target:
                yield os.path.normpath(Path(path).parent / target) if target else path, anchor
    if "docs/" in text:
        joined = re.sub(r'"\n\s*"', "", text)  # Long messages continue on the next line.
        for heading, target, anchor in MENTION.findall(joined):
            yield target, anchor_of(heading) + ".*" if heading else anchor


def broken(path, text, tree):
    def exists(target, anchor):
        if target not in tree:
            return not anchor and any(other.startswith(target + "/") for other in tree)
        return not anchor or any(re.fullmatch(anchor, other) for other in anchors(tree[target]))

    return [f"{path}: {target}#{anchor}" for target, anchor in references(path, text) if not exists(target, anchor)]


class Links(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = load_tree()
        cls.tree["tests/lint/links_test.py"] = cls.tree["tests/lint/lint_test.cc"] = ""  # They invent pages.

    def test_links_and_messages_lead_somewhere(self):
        found = [link for path, text in self.tree.items() for link in broken(path, text, self.tree)]
        self.assertEqual(len(found), 0, "these targets don't exist:\n" + "\n".join(found))

    def test_each_page_is_at_most_two_links_from_the_readme(self):
        def targets(path):
            return {target for target, _ in references(path, self.tree[path])}

        self.assertIn("docs/README.md", targets("README.md"))
        pages = {path for path in self.tree if path.startswith("docs/") and path.endswith(".md")}
        self.assertEqual(pages - targets("docs/README.md"), {"docs/README.md"}, "add these pages to the index")

    def test_a_link_to_nowhere_is_found(self):
        tree = {"README.md": "# Start\n", "docs/a.md": "## PD's `disk`\n```sh\n# comment\n```\n", "engine/db.h": ""}
        for path, text, count in [
            ("docs/a.md", "[a](a.md) [r](../README.md#start) [e](../engine/db.h) [f](../engine/)", 0),
            ("docs/a.md", "[w](https://example.org/a.md) [s](#pds-disk)", 0),
            ("docs/a.md", "[b](b.md) [c](../c.md) [d](../engine/db)", 3),
            ("docs/a.md", "[a](#pds) [b](#comment) [r](../README.md#end)", 3),
            ("a.cc", '[b](b.md) "see \\"PD\'s "\n  "disk\\" in docs/a.md"', 0),
            ("a.cc", '"see \\"Other "\n  "disk\\" in docs/a.md"', 1),
            ("a.yml", "See docs/a.md, docs/a.md#other and docs/b.md.", 2),
        ]:
            self.assertEqual(len(broken(path, text, tree)), count, text)


if __name__ == "__main__":
    unittest.main(verbosity=2)
