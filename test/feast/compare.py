"""Gives Feast (file and SQLite stores) and a node the same random histories, and compares their answers."""

import os
import random
import sys
from collections import Counter
from contextlib import AbstractContextManager, nullcontext
from datetime import UTC, datetime, timedelta
from functools import partialmethod
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx
import pandas as pd
import psycopg
from fastapi.testclient import TestClient
from feast import Entity, FeatureStore, FeatureView, Field, FileSource, PushSource, RepoConfig, ValueType
from feast.feature_server import get_app
from feast.types import Float64, Int64, String

START = datetime(2020, 1, 1, tzinfo=UTC)
CITIES = ["Oslo", "L'Aquila", "東京"]
COLUMNS = ["id", "city", "ts", "created", "rate", "trips", "note"]
FEATURES = {"rate": Float64, "trips": Int64, "note": String}
VIEWS = {"single": (["id"], 0), "pair": (["id", "city"], 0), "brief": (["id", "city"], 6)}  # entity, hours of TTL
compared: Counter[str] = Counter()


def event(entities: int) -> tuple[int, str, datetime]:
    """Whole hours make ties and hits on the TTL's bound frequent."""
    return random.randrange(entities), random.choice(CITIES), START + timedelta(hours=random.randrange(60))


def define(db: psycopg.Connection, directory: Path, ties: bool) -> FeatureStore:
    rows = [(*event(15), START + timedelta(seconds=i), random.random(), i, random.choice([None, "", 'a"b']))
            for i in random.sample(range(600), 600)]
    if not ties:
        rows = list({(row[0], row[2]): row for row in rows}.values())
    db.execute("""DROP TABLE IF EXISTS history, spine CASCADE;
        CREATE TABLE history (id bigint, city text, ts timestamptz, created timestamptz, rate float8, trips bigint, note text);
        CREATE TABLE spine (id bigint, city text, event_timestamp timestamptz, label int)""")
    db.cursor().executemany("INSERT INTO history VALUES (%s, %s, %s, %s, %s, %s, %s)", rows)
    directory.mkdir()
    pd.DataFrame(rows, columns=COLUMNS).to_parquet(directory / "history.parquet")
    store = FeatureStore(config=RepoConfig(
        project="test", provider="local", registry=str(directory / "registry.db"), repo_path=directory,
        online_store={"type": "sqlite", "path": str(directory / "online.db")}, entity_key_serialization_version=3))
    source = FileSource(path=str(directory / "history.parquet"), timestamp_field="ts", created_timestamp_column="created")
    entities = {"id": Entity(name="id", value_type=ValueType.INT64), "city": Entity(name="city", value_type=ValueType.STRING)}
    for name, (keys, hours) in VIEWS.items():
        ttl = timedelta(hours=hours)
        store.apply([*entities.values(), FeatureView(
            name=name, entities=[entities[k] for k in keys], ttl=ttl, source=PushSource(name=name, batch_source=source),
            schema=[Field(name=f, dtype=t) for f, t in FEATURES.items()])])
        db.execute("SELECT datapunk.create_feature_view(%s, 'history', %s, 'ts', %s, 'created', %s)", (name, ",".join(keys), list(FEATURES), ttl))
    db.execute("GRANT ALL ON ALL TABLES IN SCHEMA public TO app")
    return store


def compare_joins(db: psycopg.Connection, store: FeatureStore) -> None:
    """Feast's file store merges equal spine rows and omits those without valid features, so it gets one view at a time."""
    distinct = {(e[0], e[2]): e for e in (event(17) for _ in range(500))}
    spine = [(*e, label) for label, e in enumerate(distinct.values())]
    db.cursor().executemany("INSERT INTO spine VALUES (%s, %s, %s, %s)", spine)
    db.execute("SELECT datapunk.create_training_view('training', 'spine', %s, full_feature_names => true)", ([f"{v}:*" for v in VIEWS],))
    for view in VIEWS:
        frame = pd.DataFrame(spine, columns=["id", "city", "event_timestamp", "label"])
        joined = store.get_historical_features(frame, [f"{view}:{f}" for f in FEATURES], full_feature_names=True).to_df()
        names = [f"{view}__{f}" for f in FEATURES]
        theirs = {row["label"]: [None if pd.isna(row[n]) else row[n] for n in names] for row in joined.to_dict("records")}
        ours = db.execute(f"SELECT label, {', '.join(names)} FROM training").fetchall()
        assert len(ours) == len(spine)
        for label, *values in ours:
            assert values == theirs.get(label, [None] * len(names)), (view, spine[label], values, theirs.get(label))
            compared["joined rows"] += 1


def by_name(response: httpx.Response) -> Any:
    """Feast's order of the results varies."""
    assert response.status_code == 200, response.text
    body = response.content and response.json()
    return body and dict(zip(body["metadata"]["feature_names"], body["results"], strict=True))


def compare_online(store: FeatureStore) -> None:
    store.materialize(START, START + timedelta(days=9), ["single", "pair"])
    feast = TestClient(get_app(store))
    node = httpx.Client(base_url=f"http://127.0.0.1:{os.environ['PGPORT']}/feast", trust_env=False)

    def post(route: str, body: dict[str, Any]) -> None:
        ours, theirs = by_name(node.post(route, json=body)), by_name(feast.post(route, json=body))
        assert ours == theirs, (body, ours, theirs)
        compared["HTTP answers"] += 1

    def lookup(views: list[str], keys: list[tuple[int, str, datetime]]) -> None:
        post("/get-online-features", {
            "features": [f"{v}:{f}" for v in views for f in random.sample(list(FEATURES), 2)], "full_feature_names": len(views) > 1,
            "entities": {"id": [k[0] for k in keys], "city": [k[1] for k in keys]}})

    for _ in range(10):
        lookup(["single", "pair"], [event(18) for _ in range(5)])
    for day in range(10, 15):
        key, at = event(18), str(START + timedelta(days=day))
        row = [key[0], key[1], at, at, random.random(), day, "pushed"]
        post("/push", {"push_source_name": "pair", "df": {name: [value] for name, value in zip(COLUMNS, row)}})
        lookup(["pair"], [key, event(18), key])


def stable_sorts() -> AbstractContextManager[Any]:
    """Feast 0.59's file store sorts by created time and then by event time, which breaks ties correctly only with a stable sort."""
    return patch.object(pd.DataFrame, "sort_values", partialmethod(pd.DataFrame.sort_values, kind="stable"))


def main() -> None:
    first = int(os.environ.get("SEED", random.randrange(10**6)))
    with psycopg.connect(autocommit=True) as db:
        db.execute("CREATE ROLE app; SELECT datapunk.expose_schema('public'); SELECT datapunk.configure_api(anon_role => 'app')")
        for seed in range(first, first + int(os.environ.get("ROUNDS", 5))):
            print("seed", seed)
            random.seed(seed)
            ties = seed % 2 == 0
            store = define(db, Path(sys.argv[1]) / str(seed), ties)
            with stable_sorts() if ties else nullcontext():
                compare_joins(db, store)
                compare_online(store)
    print("equal to Feast:", dict(compared))


if __name__ == "__main__":
    main()
