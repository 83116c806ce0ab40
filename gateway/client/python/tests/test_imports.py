"""The structure of the package."""

import ast
from graphlib import TopologicalSorter
from pathlib import Path

PACKAGE = "gongji_client"
FILES = {file.stem: file for file in (Path(__file__).parents[1] / "src" / PACKAGE).glob("*.py")}


def list_imports(file: Path) -> set[str]:
    """Return the package's files that a file imports, even inside a function or only for the type checker."""
    names = []
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            module = ".".join(filter(None, [PACKAGE if node.level else "", node.module]))
            names += [f"{module}.{alias.name}" for alias in node.names]
    paths = [[*name.split("."), ""] for name in names]
    return {path[1] if path[1] in FILES else "__init__" for path in paths if path[0] == PACKAGE}


def test_no_import_cycle() -> None:
    imports = {name: list_imports(file) for name, file in FILES.items()}
    assert {"model", "settlement"} <= imports["client"]
    TopologicalSorter(imports).prepare()  # Its CycleError names the files.
