"""Trains models with LightGBM, XGBoost and scikit-learn, and exports them with their own predictions."""
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import lightgbm
import numpy as np
import pandas as pd
import skl2onnx
import xgboost
from sklearn import cluster, compose, decomposition, ensemble, impute, linear_model, naive_bayes, neural_network, preprocessing, svm, tree
from sklearn.pipeline import make_pipeline


@dataclass
class Case:
    name: str
    file: bytes
    rows: pd.DataFrame
    function: str
    expected: Any


random = np.random.default_rng(1)
ROWS = 600
dense = pd.DataFrame(random.normal(size=(ROWS, 5)).astype("f4"), columns=list("abcde"))
sparse = dense.mask(random.random(dense.shape) < 0.1).mask(random.random(dense.shape) < 0.1, 0)
codes = random.integers(0, 40, ROWS)
coded = sparse.assign(e=np.where(codes == 7, np.nan, codes).astype("f4"))
named = sparse.assign(e=[f"kind {code}" for code in codes])
target = (dense.a + dense.b * dense.c + codes % 3 - 1).to_numpy()
positive, binary, multiple = np.exp(target / 3), (target > 0).astype(int), np.digitize(target, [-1, 1])
joint = np.c_[target, positive]


def booster_case(name: str, file: bytes, rows: pd.DataFrame, y: Any, predicted: Any) -> Case:
    if y is binary:
        predicted = np.c_[1 - predicted, predicted]
    return Case(name, file, rows, "predict_proba" if y is binary or y is multiple else "predict_joint", predicted)


def lightgbm_cases() -> Iterator[Case]:
    def case(objective: str, y: Any, rows: pd.DataFrame = sparse, **options: Any) -> Case:
        x = rows.astype({"e": "category"}) if rows is named else rows
        data = lightgbm.Dataset(x[:400], y[:400], categorical_feature=["e"] if rows is coded else "auto")
        booster = lightgbm.train({"objective": objective, "verbose": -1, "min_data_per_group": 3, "cat_smooth": 1, **options}, data, 20)
        if rows is dense:  # missing values that training did not see
            rows = x = sparse
        return booster_case(f"lightgbm {objective} {options}", booster.model_to_string().encode(), rows, y, booster.predict(x))

    for objective in "regression regression_l1 huber fair quantile mape poisson gamma tweedie".split():
        yield case(objective, positive)
    for rows in dense, coded, named:
        yield case("binary", binary, rows, sigmoid=0.7)
    yield case("multiclass", multiple, coded, num_class=3)
    yield case("multiclassova", multiple, num_class=3, sigmoid=2)
    yield case("cross_entropy", positive / positive.max())
    yield case("regression", target, zero_as_missing=True)
    yield case("regression", target, min_data_in_leaf=1000)
    yield case("binary", binary, boosting="dart")
    yield case("multiclass", multiple, num_class=3, boosting="rf", bagging_freq=1, bagging_fraction=0.7)


def xgboost_cases() -> Iterator[Case]:
    def cases(objective: str, y: Any, rows: pd.DataFrame = sparse, **options: Any) -> Iterator[Case]:
        data = xgboost.DMatrix(rows, y, feature_types=list("qqqqc") if rows is coded else None, enable_categorical=True)
        booster = xgboost.train({"objective": objective, **options}, data, 10)
        for form in "json", "ubj":
            yield booster_case(f"xgboost {form} {objective} {options}", bytes(booster.save_raw(form)), rows, y, booster.predict(data))

    for objective in "reg:squarederror reg:squaredlogerror reg:absoluteerror reg:pseudohubererror reg:gamma reg:tweedie count:poisson survival:cox".split():
        yield from cases(objective, positive)
    yield from cases("reg:logistic", positive / positive.max())
    yield from cases("binary:logitraw", binary * 1.0)
    yield from cases("rank:pairwise", binary * 1.0)
    yield from cases("reg:squarederror", joint)
    yield from cases("reg:squarederror", target, tree_method="exact", gamma=5)
    yield from cases("binary:logistic", binary, coded, max_cat_to_onehot=100)
    yield from cases("binary:logistic", binary, booster="dart", rate_drop=0.3)
    yield from cases("multi:softprob", multiple, coded, num_class=3, num_parallel_tree=2, subsample=0.7)
    yield from cases("multi:softprob", multiple, num_class=3, booster="gblinear")
    stopped = xgboost.XGBRegressor(early_stopping_rounds=3).fit(dense[:400], target[:400], eval_set=[(dense[400:], target[400:])], verbose=False)
    stopped._estimator_type = "regressor"  # XGBoost 2 expects it from scikit-learn, which no longer has it
    with tempfile.NamedTemporaryFile(suffix=".ubj") as file:
        stopped.save_model(file.name)
        yield Case("xgboost early stopping", file.read(), dense, "predict", stopped.predict(dense))


def onnx_cases() -> Iterator[Case]:
    def case(function: str, y: Any, *steps: Any, rows: pd.DataFrame = dense, **options: Any) -> Case:
        x = rows if rows is named else rows.to_numpy()
        model = (make_pipeline(*steps) if len(steps) > 1 else steps[0]).fit(x, y)
        file = skl2onnx.to_onnx(model, x[:1].astype({"e": object}) if rows is named else x[:1], options=options or None).SerializeToString()
        method = {"predict_proba": "predict_proba", "decompose": "transform"}.get(function, "predict")
        return Case("onnx " + " ".join(type(step).__name__ for step in steps), file, rows, function, getattr(model, method)(x))

    np.random.seed(1)
    for y in binary, np.array(["low", "middle", "high"])[multiple]:
        for model in (linear_model.LogisticRegression(), tree.DecisionTreeClassifier(), ensemble.RandomForestClassifier(5), ensemble.ExtraTreesClassifier(5),
                      ensemble.GradientBoostingClassifier(n_estimators=5), neural_network.MLPClassifier((8, 4), max_iter=20), naive_bayes.GaussianNB(),
                      naive_bayes.BernoulliNB(), linear_model.SGDClassifier("log_loss")):
            yield case("predict_proba", y, model)
        yield case("predict_proba", y, preprocessing.MinMaxScaler(), naive_bayes.MultinomialNB(), zipmap=False)
        yield case("predict_label", y, svm.LinearSVC())
        yield case("predict_label", y, naive_bayes.GaussianNB(), zipmap=False)
    for model in (linear_model.LinearRegression(), linear_model.Lasso(0.01), linear_model.PoissonRegressor(), tree.DecisionTreeRegressor(),
                  ensemble.GradientBoostingRegressor(n_estimators=5), neural_network.MLPRegressor(activation="tanh", max_iter=10)):
        yield case("predict", positive, model)
    for model in linear_model.Ridge(), ensemble.RandomForestRegressor(5):
        yield case("predict_joint", joint, model)
    yield case("predict", target, preprocessing.StandardScaler(), linear_model.Ridge(), rows=dense.astype("f8"))
    for step in preprocessing.StandardScaler(), preprocessing.RobustScaler(), preprocessing.Normalizer(), preprocessing.PolynomialFeatures(), decomposition.PCA(3):
        yield case("predict_proba", binary, impute.SimpleImputer(), step, linear_model.LogisticRegression(), rows=sparse)
    columns = compose.make_column_transformer((impute.SimpleImputer(), list("abcd")), (preprocessing.OneHotEncoder(handle_unknown="ignore"), ["e"]), sparse_threshold=0)
    yield case("predict_proba", binary, columns, linear_model.LogisticRegression(), rows=named)
    yield case("predict", target, ensemble.HistGradientBoostingRegressor(max_iter=5), rows=dense)
    yield case("predict_proba", binary, preprocessing.StandardScaler(), ensemble.RandomForestClassifier(5))
    yield case("decompose", None, decomposition.PCA(3, whiten=True))
    yield case("decompose", None, decomposition.TruncatedSVD(2))
    yield case("predict", None, cluster.KMeans(4))
