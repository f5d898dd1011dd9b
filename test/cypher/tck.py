"""Usage: tck.py DIRECTORY LOG. Runs the openCypher TCK with psql; each example of an outline counts as a scenario.

Results and side effects are compared. Where an error is expected, any error passes but an internal one, a timeout, an unknown
function that the scenario does not expect, or an unsupported feature.
"""
import collections
import json
import pathlib
import re
import subprocess
import sys

TOKEN = re.compile(r"""'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[^`]*`|-?\.?\d[\d.]*(?:[eE][-+]?\d+)?|-?Inf\w*|::\w+|\w+|\S""")
CONSTANTS = {"null": None, "true": True, "false": False}


class Reader:
    """Reads a value in the notation of the TCK or of agtype. Entities and paths become tuples."""

    def __init__(self, text):
        self.tokens = collections.deque(TOKEN.findall(text) + [""])

    def accept(self, token):
        return self.tokens[0] == token and self.tokens.popleft()

    def until(self, closer, item):
        items = []
        while not self.accept(closer):
            items.append(item())
            self.accept(",")
        return items

    def entry(self):
        key = self.tokens.popleft().strip('`"')
        self.accept(":")
        return key, self.value()

    def entity(self, kind):
        labels = []
        while self.accept(":"):
            labels.append(self.tokens.popleft())
        properties = self.value() if self.tokens[0] == "{" else {}
        self.tokens.popleft()
        return kind, ":".join(sorted(labels)), properties

    def path(self):
        parts = ["path", self.value()]
        while not self.accept(">"):
            forward = not self.accept("<")
            self.accept("-")
            edge = self.value()
            self.accept("-")
            self.accept(">")
            parts += [forward, edge, self.value()]
        return tuple(parts)

    def value(self):
        token = self.tokens.popleft()
        if token == "(":
            return self.entity("vertex")
        if token == "<":
            return self.path()
        if token == "[" and self.tokens[0] == ":":
            return self.entity("edge")
        if token == "[":
            items = self.until("]", self.value)
            if not self.accept("::path"):
                return items
            steps = [(e.fields["start_id"] == a.fields["id"], e, b) for a, e, b in zip(items[::2], items[1::2], items[2::2])]
            return sum(steps, ("path", items[0]))
        if token == "{":
            fields = dict(self.until("}", self.entry))
            kind = self.accept("::vertex") or self.accept("::edge")
            return Entity(kind[2:], fields) if kind else fields
        if token[0] == "'":
            return token[1:-1].encode("latin-1", "backslashreplace").decode("unicode_escape")
        if token[0] == '"':
            return json.loads(token)
        if token in CONSTANTS:
            return CONSTANTS[token]
        return int(token) if re.fullmatch(r"-?\d+", token) else float(token) + 0.0


class Entity(tuple):
    def __new__(cls, kind, fields):
        self = super().__new__(cls, (kind, fields["label"], fields["properties"]))
        self.fields = fields
        return self


def canonical(value, unordered=False):
    if isinstance(value, dict):
        return "{%s}" % ", ".join(f"{k}: {canonical(v, unordered)}" for k, v in sorted(value.items()))
    if isinstance(value, (list, tuple)):
        items = [canonical(v, unordered) for v in value]
        return "[%s]" % ", ".join(sorted(items) if unordered and isinstance(value, list) else items)
    return repr(value)


def table(text):
    rows = re.findall(r"(?m)^\s*\|(.*)\|\s*$", text)
    return [[cell.strip().replace("\\|", "|").replace("\\\\", "\\") for cell in re.split(r"(?<!\\)\|", row)] for row in rows]


def scenarios(path):
    """Yields the title and the steps of each scenario. A step is its first line and the rest."""
    background, *blocks = re.split(r"(?m)^\s*Scenario(?: Outline)?:", re.sub(r"(?m)^\s*[#@].*\n", "", path.read_text()))
    for block in blocks:
        title, block = block.split("\n", 1)
        body, _, examples = block.partition("Examples:")
        names, *rows = table(examples) or [[], []]
        for row in rows:
            text = background + "\n" + body
            for name, value in zip(names, row):
                text = text.replace(f"<{name}>", value)
            yield title, [step.partition("\n")[::2] for step in re.split(r"(?m)^\s*(?:Given|And|When|Then) ", text)[1:]]


class Failure(Exception):
    pass


class Database:
    def __init__(self):
        self.psql = subprocess.Popen(["psql", "-XqAt", "-F\t", "-Pnull=null", "-vVERBOSITY=verbose", "-vON_ERROR_ROLLBACK=on"], text=True,
                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.run("SET search_path = ag_catalog; SET client_min_messages = error; SELECT create_graph('tck')")

    def run(self, sql):
        print(sql + ";\n\\echo @done", file=self.psql.stdin, flush=True)
        lines = []
        while (line := self.psql.stdout.readline()) != "@done\n":
            lines.append(line or sys.exit("psql has ended"))
        if lines and "ERROR:" in lines[0]:
            raise Failure(lines[0].strip())
        return [tuple(Reader(cell).value() for cell in line.split("\t")) for line in lines if line.strip()]

    def cypher(self, query, parameters=None, width=1):
        columns = ", ".join(f"c{i} agtype" for i in range(width))
        try:
            return self.run(f"SELECT * FROM cypher('tck', $q${query}$q$, $q${json.dumps(parameters or {})}$q$) AS ({columns})")
        except Failure as error:
            if "column definition list" in str(error) and width < 30:
                return self.cypher(query, parameters, width + 1)
            raise

    def state(self):
        state = {name: set() for name in ("nodes", "relationships", "labels", "properties")}
        for (entity,) in self.cypher("MATCH (n) RETURN n UNION ALL MATCH ()-[n]->() RETURN n"):
            (kind, label, properties), number = entity, entity.fields["id"]
            state["nodes" if kind == "vertex" else "relationships"].add(number)
            state["properties"] |= {(number, k, canonical(v)) for k, v in properties.items()}
            if kind == "vertex" and label:
                state["labels"].add(label)
        return state


def expect(want, got):
    if want != got:
        raise Failure(f"want {want}, got {got}")


def play(db, directory, steps):
    parameters, before, result = {}, None, None
    for step, body in steps:
        query = body.replace('"""', "").strip() or step.partition(":")[2]
        if named := re.match(r"the (\S+) graph", step):
            db.cypher((directory / "graphs" / named[1] / f"{named[1]}.cypher").read_text())
        elif "having executed" in step:
            db.cypher(query)
        elif step.startswith("parameter"):
            parameters = {name: Reader(value).value() for name, value in table(body)}
        elif step.startswith("executing"):
            before = before or db.state()
            try:
                result = db.cypher(query, parameters)
            except Failure as error:
                result = error
        elif "should be raised" in step:
            if not isinstance(result, Failure) or re.search("XX000|57014|0A000" + "|42883" * ("UnknownFunction" not in step), str(result)):
                raise Failure(f"{step}, got {result}")
        elif step.startswith("the result should be"):
            if isinstance(result, Failure):
                raise result
            want = [tuple(Reader(cell).value() for cell in row) for row in table(body)[1:]]
            arrange = list if "in order" in step else sorted
            expect(*(arrange(canonical(row, "ignoring element order" in step) for row in rows) for rows in (want, result)))
        elif "side effects" in step:
            after = db.state()
            changes = {sign + name: len(a[name] - b[name]) for name in after for sign, a, b in (("+", after, before), ("-", before, after))}
            expect({name: int(n) for name, n in table(body) if n != "0"}, {name: n for name, n in changes.items() if n})
        elif step not in ("an empty graph", "any graph"):
            raise Failure(f"unsupported step: {step}")


def main(directory, log):
    db, results = Database(), collections.defaultdict(list)
    for path in sorted(directory.glob("features/**/*.feature")):
        for title, steps in scenarios(path):
            db.run("BEGIN")
            passed = True
            try:
                play(db, directory, steps)
            except (Failure, UnicodeDecodeError) as error:
                passed = False
                print(f"{path.stem}{title}: {error}", file=log)
            db.run("ROLLBACK")
            results["all"].append(passed)
            results["temporal" if path.parent.name == "temporal" else "without temporal"].append(passed)
    db.run("SELECT drop_graph('tck', true)")
    for name, passed in results.items():
        print(f"TCK, {name}: {sum(passed)} of {len(passed)} scenarios ({100 * sum(passed) / len(passed):.1f} %)")


with open(sys.argv[2], "w") as failures:
    main(pathlib.Path(sys.argv[1]), failures)
