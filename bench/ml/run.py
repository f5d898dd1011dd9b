"""The measurements of bench/ml.sh. Both sides grow 100 trees of 31 leaves on all rows but the last 1%."""
import subprocess
import sys
import time

import lightgbm
import numpy as np
import psycopg
from sklearn.metrics import roc_auc_score

FEATURES = [f"x{j}" for j in range(50)]
# Binary COPY, which is the fastest export: NumPy reads it without parsing.
HEADER, TRAILER = b"PGCOPY\n\xff\r\n\0" + bytes(8), b"\xff\xff"
ROW = np.dtype([("count", ">i2"), ("fields", [("length", ">i4"), ("value", ">f4")], len(FEATURES) + 1)])


def load(db: psycopg.Connection, rows: int, storage: str) -> None:
    random = np.random.default_rng(0)
    x = random.standard_normal((rows, len(FEATURES)), dtype=np.float32)
    y = x @ (1 / np.arange(1, len(FEATURES) + 1)) + x[:, 1] * x[:, 2] + np.sin(3 * x[:, 3]) > random.standard_normal(rows)
    data = np.zeros(rows, ROW)
    data["count"], data["fields"]["length"], data["fields"]["value"] = len(FEATURES) + 1, 4, np.column_stack([x, y])
    db.execute(f"CREATE EXTENSION pgml; CREATE TABLE data ({' real, '.join(FEATURES)} real, y real) USING {storage}")
    with db.cursor().copy("COPY data FROM STDIN (FORMAT binary)") as copy:
        copy.write(HEADER + data.tobytes() + TRAILER)
    db.execute("VACUUM ANALYZE data")


def datapunk(db: psycopg.Connection, tested: int) -> list[float]:
    began = time.perf_counter()
    db.execute("SELECT pgml.train('p', 'classification', 'data', 'y', 'lightgbm', test_size => %s, test_sampling => 'last')", [tested])
    trained = time.perf_counter()
    db.execute(f"SELECT sum(pgml.predict('p', ARRAY[{', '.join(FEATURES)}])) FROM data")
    predicted = time.perf_counter()
    [(metrics,)] = db.execute("SELECT metrics FROM pgml.models")
    db.execute("SELECT pgml.drop_project('p')")
    return [metrics["fit_time"], trained - began, predicted - trained, metrics["roc_auc"]]


def peer(url: str, tested: int) -> list[float]:
    began = time.perf_counter()
    dump = subprocess.check_output(["psql", "-Xq", url, "-c", "COPY data TO STDOUT (FORMAT binary)"])
    values = np.frombuffer(memoryview(dump)[len(HEADER):-len(TRAILER)], ROW)["fields"]["value"]
    x, y = values[:, :-1].astype(np.float32), values[:, -1].astype(np.float32)
    exported = time.perf_counter()
    booster = lightgbm.train({"objective": "binary", "num_threads": 2, "verbose": -1}, lightgbm.Dataset(x[:-tested], y[:-tested]))
    trained = time.perf_counter()
    p = booster.predict(x, num_threads=2)
    return [trained - exported, trained - began, time.perf_counter() - trained, roc_auc_score(y[-tested:], p[-tested:])]


def main(url: str, rows: int, storage: str, runs: int) -> None:
    with psycopg.connect(url, autocommit=True) as db:
        load(db, rows, storage)
        ours, theirs = np.min([[datapunk(db, rows // 100), peer(url, rows // 100)] for _ in range(runs)], axis=0)
    print(f"{rows} rows, {storage}\n\n| | Datapunk | LightGBM {lightgbm.__version__} | Speed | Target |\n|---|---|---|---|---|")
    for i, (name, target) in enumerate([("Training, from memory", 0.7), ("Training, from the table", 1), ("Prediction (LightGBM from memory)", 1)]):
        print(f"| {name} | {ours[i]:.2f} s | {theirs[i]:.2f} s | {theirs[i] / ours[i]:.2f}× | {target}× |")
    print(f"| ROC AUC | {ours[3]:.4f} | {theirs[3]:.4f} | | |")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4]))
