"""Compares the learners of pgml.train with scikit-learn and LightGBM on the same splits, and prints the manual's table."""
import json
import sys
import warnings
from typing import Any

import lightgbm
import numpy as np
import psycopg
from sklearn import cluster, datasets, decomposition, ensemble, linear_model, metrics, naive_bayes

SPLITS, TOLERANCE = 10, 2.0
DATA = ["iris", "wine", "breast_cancer", "digits", "diabetes"]
METRICS = {"accuracy": metrics.accuracy_score, "mcc": metrics.matthews_corrcoef,
           "mean_absolute_error": metrics.mean_absolute_error, "mean_squared_error": metrics.mean_squared_error}
# The algorithm, its hyperparameters, and the peer for each task.
LEARNERS: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
    ("linear", {}, {"classification": linear_model.LogisticRegression(solver="newton-cg"), "regression": linear_model.LinearRegression()}),
    ("ridge", {}, {"classification": linear_model.RidgeClassifier(), "regression": linear_model.Ridge()}),
    ("lasso", {}, {"regression": linear_model.Lasso()}),
    ("elastic_net", {}, {"regression": linear_model.ElasticNet()}),
    ("random_forest", {}, {"classification": ensemble.RandomForestClassifier(random_state=0), "regression": ensemble.RandomForestRegressor(random_state=0)}),
    ("lightgbm", {}, {"classification": lightgbm.LGBMClassifier(verbose=-1, n_jobs=1), "regression": lightgbm.LGBMRegressor(verbose=-1, n_jobs=1)}),
    ("gaussian_nb", {}, {"classification": naive_bayes.GaussianNB()}),
    ("multinomial_nb", {}, {"classification": naive_bayes.MultinomialNB()}),
    ("kmeans", {"n_clusters": 3, "n_init": 10}, {"clustering": cluster.KMeans(random_state=0)}),
    ("pca", {"n_components": 2}, {"decomposition": decomposition.PCA()}),
]


def measure(task: str, x: np.ndarray, y: np.ndarray, predicted: np.ndarray) -> float:
    if task == "regression":
        return metrics.r2_score(y, predicted)
    if task == "classification":
        return metrics.f1_score(y, predicted, average="binary" if y.max() == 1 else "macro")
    if task == "clustering":
        return metrics.silhouette_score(x, predicted)
    return predicted.var(axis=0).sum() / x.var(axis=0).sum()


def load(db: psycopg.Connection, x: np.ndarray, y: np.ndarray) -> None:
    db.execute("CREATE TABLE data (id int, x float8[], y float8); CREATE VIEW ordered AS SELECT x, y FROM data ORDER BY id")
    with db.cursor().copy("COPY data FROM STDIN") as copy:
        for row in zip(range(len(y)), x.tolist(), y.tolist()):
            copy.write_row(row)


def ours(db: psycopg.Connection, task: str, algorithm: str, params: dict[str, Any], x: np.ndarray, y: np.ndarray) -> float:
    """Returns scikit-learn's score of the predictions in SQL, which the stored score has to equal."""
    with db.transaction(force_rollback=True):
        db.execute("SELECT pgml.train('p', %s, 'ordered', 'y', %s, %s, test_size => %s, test_sampling => 'first')", [task, algorithm, json.dumps(params), len(y)])
        function = "decompose" if task == "decomposition" else "predict"
        rows = db.execute(f"SELECT pgml.{function}('p', x) FROM data WHERE id < %s ORDER BY id", [len(y)])
        predicted = np.array([row[0] for row in rows])
        score = measure(task, x, y, predicted)
        [(stored, details)] = db.execute("SELECT score, metrics FROM pgml.models")
    assert abs(score - stored) < 1e-5, (algorithm, score, stored)
    for name, metric in METRICS.items():
        assert name not in details or np.isclose(details[name], metric(y, predicted)), (algorithm, name)
    return score


def compare(db: psycopg.Connection, name: str) -> dict[str, np.ndarray]:
    """Returns both mean scores of each algorithm, in points."""
    x, y = getattr(datasets, "load_" + name)(return_X_y=True, **({"scaled": False} if name == "diabetes" else {}))
    tested, means = len(y) // 4, {}
    for seed in range(SPLITS):
        order = np.random.default_rng(seed).permutation(len(y))
        test, train = order[:tested], order[tested:]
        with db.transaction(force_rollback=True):
            load(db, x[order], y[order])
            for algorithm, params, peers in LEARNERS:
                for task in peers.keys() - {"classification" if name == "diabetes" else "regression"}:
                    peer = peers[task].set_params(**params).fit(x[train], y[train])
                    predicted = peer.transform(x[test]) if task == "decomposition" else peer.predict(x[test])
                    pair = [ours(db, task, algorithm, params, x[test], y[test]), measure(task, x[test], y[test], predicted)]
                    means[algorithm] = means.get(algorithm, 0) + np.array(pair) * 100 / SPLITS
    return means


def main() -> None:
    warnings.filterwarnings("ignore", "X does not have valid feature names")
    with psycopg.connect(sys.argv[1], autocommit=True) as db:
        db.execute("CREATE EXTENSION IF NOT EXISTS pgml")
        results = [compare(db, name) for name in DATA]
    print("| Algorithm |", " | ".join(DATA), "|\n" + "|---" * (len(DATA) + 1) + "|")
    for algorithm, _, _ in LEARNERS:
        print(f"| `{algorithm}` |", " | ".join("{:.1f} / {:.1f}".format(*r[algorithm]) if algorithm in r else "" for r in results), "|")
    if any(peer - own > TOLERANCE for r in results for own, peer in r.values()):
        sys.exit(f"a learner is more than {TOLERANCE} points behind")


if __name__ == "__main__":
    main()
