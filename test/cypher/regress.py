"""Usage: regress.py DIRECTORY LOG. Runs AGE's regression files with psql, and compares the output statement by statement.

A statement matches if it has the same rows, in order if it says ORDER BY, or the same error message. Notices, hints and error
positions are not compared. Fails if less than 85 % of the statements in the Cypher files match.
"""
import pathlib
import re
import subprocess
import sys

CYPHER = """cypher cypher_call cypher_create cypher_delete cypher_match cypher_merge cypher_remove cypher_set cypher_subquery
cypher_union cypher_unwind cypher_vle cypher_with expr list_comprehension map_projection pattern_expression predicate_functions
age_reduce age_shortest_path direct_field_access reserved_keyword_alias scan""".split()
OTHERS = "agtype agtype_jsonb_cast jsonb_operators graphid catalog name_validation index security".split()


def statements(source, output):
    """Yields each statement of a script with the lines that follow its echo."""
    lines = [line for line in source.split("\n") if line]
    output = [line for line in output.split("\n") if line]
    at, text = 0, ""
    for line, following in zip(lines, lines[1:] + [None]):
        start = at = at + 1
        while at < len(output) and output[at] != following:
            at += 1
        if line.lstrip().startswith("--"):
            continue
        text += line + "\n"
        if re.search(r";\s*(--.*)?$", line) and len(re.findall(r"\$\w*\$", text)) % 2 == 0:
            yield text, output[start:at]
            text = ""


def outcome(statement, lines):
    errors = [line for line in lines if line.startswith("ERROR:")]
    rules = [i for i, line in enumerate(lines) if re.fullmatch(r"-[-+]+", line)]
    if errors or not rules:
        return errors
    rows = [re.sub(r" *\| *", "|", line.strip()) for line in lines[rules[0] + 1:]]
    return rows if "ORDER BY" in statement.upper() else sorted(rows)


def run(title, names, directory, log):
    passed = total = 0
    for name in names:
        source = (directory / "sql" / f"{name}.sql").read_text()
        expected = (directory / "expected" / f"{name}.out").read_text()
        actual = subprocess.run(["psql", "-Xaq"], input=source, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
        results = []
        for (statement, want), (_, got) in zip(statements(source, expected), statements(source, actual)):
            want, got = outcome(statement, want), outcome(statement, got)
            results.append(want == got)
            if want != got:
                print(f"{name}: {' '.join(statement.split())}\n  want {want}\n  got  {got}", file=log)
        print(f"  {name}: {sum(results)} of {len(results)}")
        passed, total = passed + sum(results), total + len(results)
    print(f"{title}: {passed} of {total} statements ({100 * passed / total:.1f} %)")
    return passed / total


with open(sys.argv[2], "w") as differences:
    share = run("AGE, Cypher files", CYPHER, pathlib.Path(sys.argv[1]), differences)
    run("AGE, types and catalog", OTHERS, pathlib.Path(sys.argv[1]), differences)
sys.exit(share < 0.85)
