"""Reads the table of TestPyIceberg through the REST catalog. Arguments: the node's address, and the stage of the test."""
import datetime as dt
import sys
import uuid
from decimal import Decimal

from pyiceberg.catalog import load_catalog
from pyiceberg.exceptions import NoSuchTableError

address, stage = sys.argv[1:3]
catalog = load_catalog("datapunk", type="rest", uri=f"http://{address}/iceberg", warehouse="postgres",
                       auth={"type": "basic", "basic": {"username": "reader", "password": "secret"}})
assert catalog.list_namespaces() == [("public",)]
assert catalog.list_tables("public") == [("public", "empty"), ("public", "everything")]
assert catalog.table_exists("public.everything") and not catalog.table_exists("public.hidden")
assert catalog.load_table("public.empty").scan().to_arrow().num_rows == 0
for call, error in (catalog.load_table, NoSuchTableError), (catalog.create_namespace, NotImplementedError):
    try:
        call("public.hidden")
        raise AssertionError(call)
    except error:
        pass

table = catalog.load_table("public.everything")
first = {"id": 1, "flag": True, "small": -2, "big": 2**62, "real": 1.5, "double": -2.25, "d9": Decimal("1.50"), "d18": Decimal("-12345678901.234"),
         "d38": Decimal("-" + "9" * 28 + ".0000000001"), "free": "1.2300", "a text": "żółw 'x'", "padded": "a  ", "bytes": b"\x00\xff", "day": dt.date(1969, 7, 20),
         "clock": dt.time(1, 2, 3, 4), "local": dt.datetime(2024, 2, 29, 12), "instant": dt.datetime(2024, 2, 29, 10, tzinfo=dt.timezone.utc),
         "token": uuid.UUID(int=1), "doc": '{"a": 1}', "span": "1 day", "ints": [1, None, 3], "texts": ["a", "b"], "prices": [Decimal("0.10")],
         "mood": "ok", "pair": "(1,x)", "cents": Decimal("9.99")}


def rows(**options):
    return sorted(table.scan(**options).to_arrow().to_pylist(), key=lambda row: row["id"])


original = [first, dict.fromkeys(first) | {"id": 2}]
assert rows(snapshot_id=table.history()[0].snapshot_id) == original, rows(snapshot_id=table.history()[0].snapshot_id)
if stage == "published":
    assert rows() == original
else:
    assert len(rows()) == 5001 and rows()[1]["id"] == 3
    assert [row["id"] for row in rows(row_filter="id > 5000", selected_fields=("id",))] == [5001, 5002]
if stage == "altered":
    expected = {name: value for name, value in first.items() if name not in ("flag", "a text")} | {"title": "żółw 'x'", "small": "-2", "added": 7}
    assert rows()[0] == expected, rows()[0]
    old, new = table.schemas()[0], table.schema()
    assert new.find_field("title").field_id == old.find_field("a text").field_id
    assert (new.find_field("id").field_id, str(new.find_field("id").field_type)) == (old.find_field("id").field_id, "long")
    assert new.find_field("small").field_id > old.highest_field_id
