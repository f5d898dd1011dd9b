"""Times the prediction of ROWS (a million) rows of 50 features by 100 trees of 31 leaves, in SQL and in LightGBM, on two threads each."""
import os
import timeit

import lightgbm
import numpy as np
import psycopg

rows = int(os.environ.get("ROWS", 1_000_000))
random = np.random.default_rng(1)
x = random.normal(size=(rows, 50)).astype("f4")
y = x @ random.normal(size=50) + 3 * x[:, 0] * x[:, 1]
names = [f"x{i}" for i in range(50)]
booster = lightgbm.train({"num_leaves": 31, "verbose": -1}, lightgbm.Dataset(x[:20_000], y[:20_000], feature_name=names), 100)

conn = psycopg.connect(autocommit=True)
conn.execute(f"CREATE EXTENSION pgml; CREATE TABLE t ({' real, '.join(names)} real); SET max_parallel_workers_per_gather = 1")
conn.execute("SELECT pgml.load_model('p', %s)", [booster.model_to_string().encode()])
with conn.cursor().copy("COPY t FROM STDIN (FORMAT binary)") as copy:
    copy.set_types(["real"] * 50)
    for row in x:
        copy.write_row(row.tolist())
conn.execute("VACUUM ANALYZE t")

expected = booster.predict(x, num_threads=2).mean()
peer = min(timeit.repeat(lambda: booster.predict(x, num_threads=2), number=1, repeat=3))
print(f"LightGBM, from memory: {peer:.3f} s")
for form, features in {"rows": "t", "arrays": f"ARRAY[{', '.join(names)}]"}.items():
    query = f"SELECT avg(pgml.predict('p', {features})) FROM t"
    np.testing.assert_allclose(conn.execute(query).fetchall()[0][0], expected, atol=1e-5)
    own = min(timeit.repeat(lambda: conn.execute(query), number=1, repeat=3))
    print(f"Datapunk, {form} from a table: {own:.3f} s, {peer / own:.2f} times LightGBM's speed")
