"""Builds target/site with mdBook, and checks the links of the result. Run it through ci/site.

The pages are written to be read in a checkout, so they link to files outside of docs/, which mdBook does not publish.
The book is therefore built from a copy that has these files too.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
CONTENTS = DOCS / "SUMMARY.md"
SITE = ROOT / "target" / "site"
# Code comes first, so that a link in it is not matched.
LINK = re.compile(r"^```.*?^```|`[^`]*`|\]\((?P<path>[^)#:\s]+)(?P<anchor>#[^)]*)?\)", re.DOTALL | re.MULTILINE)


def linked_files(markdown: str) -> list[Path]:
    """The files that a part of the table of contents links to."""
    return [(DOCS / link["path"]).resolve() for link in LINK.finditer(markdown) if link["path"]]


class Book:
    """A folder from which mdBook can build the site."""

    def __init__(self, folder: Path) -> None:
        self.source = folder / "src"
        contents = CONTENTS.read_text(encoding="utf-8")
        self.pages = [CONTENTS, *linked_files(contents)]
        parts = contents.split("\n# ")[1:]
        self.first_pages = {"#" + part.split()[0].lower(): linked_files(part)[0] for part in parts}

    def place(self, file: Path) -> Path:
        """The path of a file's copy. Examples become text files, which browsers show instead of saving them."""
        copy = self.source / file.relative_to(DOCS if file.is_relative_to(DOCS) else ROOT)
        if file in self.pages or file.suffix == ".png":
            return copy.with_name("index.md") if file.name == "README.md" else copy
        return copy.with_name(file.name.removesuffix(".md") + ".txt")

    def write(self, file: Path, content: bytes) -> None:
        copy = self.place(file)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(content)

    def add(self, page: Path) -> None:
        """Copies a page and the files that it links to."""

        def relink(link: re.Match[str]) -> str:
            if not link["path"]:
                return link[0]
            file, anchor = (page.parent / link["path"]).resolve(), link["anchor"] or ""
            if not file.is_file() or not file.is_relative_to(ROOT):
                sys.exit(f"{page.relative_to(ROOT)}: {link['path']} is not a file of the repository")
            if file == CONTENTS and anchor in self.first_pages:
                # The site shows the table of contents beside each page.
                file, anchor = self.first_pages[anchor], ""
            if file not in self.pages:
                self.write(file, file.read_bytes())
            return f"]({os.path.relpath(self.place(file), self.place(page).parent)}{anchor})"

        self.write(page, LINK.sub(relink, page.read_text(encoding="utf-8")).encode())


class Page(HTMLParser):
    """The anchors and links of a built page."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.links.append(value)


def broken_links(site: Path) -> Iterator[str]:
    """The links to a file or an anchor that the site lacks. Links to other sites are not followed."""
    pages = {path: Page(path) for path in sorted(site.rglob("*.html"))}
    for path, page in pages.items():
        for link in page.links:
            url = urlsplit(link)
            if url.scheme:
                continue
            file = (path.parent / unquote(url.path)).resolve() if url.path else path
            if not file.is_file() or not file.is_relative_to(site):
                yield f"{path.relative_to(site)}: {link}: no such file"
            elif url.fragment and (file not in pages or unquote(url.fragment) not in pages[file].anchors):
                yield f"{path.relative_to(site)}: {link}: no such anchor"


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        for name in ("book.toml", "book.css"):
            shutil.copy(DOCS / name, folder)
        book = Book(Path(folder))
        for page in book.pages:
            book.add(page)
        # A warning, such as one about an unclosed tag, means that text is missing from a page.
        command = ["mdbook", "build", folder, "--dest-dir", str(SITE)]
        quiet = os.environ | {"MDBOOK_LOG": "warn", "RUST_LOG": "warn"}
        built = subprocess.run(command, env=quiet, stderr=subprocess.PIPE, text=True)
    if built.returncode or built.stderr:
        sys.exit(f"mdbook failed:\n{built.stderr}")
    if broken := list(broken_links(SITE.resolve())):
        sys.exit("broken links:\n" + "\n".join(broken))
    print(f"{SITE / 'index.html'}: no broken links")


if __name__ == "__main__":
    main()
