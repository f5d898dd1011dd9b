"""Writes the small models of feature/ml/pgml/importer/testdata, and their own predictions for the row (0.5, NULL, 2)."""
import json
import os
from pathlib import Path

import lightgbm
import numpy as np
import skl2onnx
import xgboost
from sklearn import ensemble, impute, linear_model, naive_bayes, neural_network, pipeline, svm

os.chdir(Path(__file__).parent / "../../feature/ml/pgml/importer/testdata")
np.random.seed(1)
x = np.c_[np.random.normal(size=(300, 2)), np.random.randint(0, 4, 300)].astype("f4")
y, row = (x[:, 0] + x[:, 1] + 2 * (x[:, 2] == 2) > 0.5).astype(int), np.array([[0.5, np.nan, 2]], "f4")
expected: dict[str, float] = {}

light = lightgbm.train({"objective": "binary", "num_leaves": 6, "verbose": -1}, lightgbm.Dataset(x, y, categorical_feature=[2]), 2)
light.save_model("lightgbm.txt")
expected["lightgbm.txt"] = light.predict(row)[0]
booster = xgboost.train({"objective": "binary:logistic", "max_depth": 2}, xgboost.DMatrix(x, y, feature_types=list("qqc"), enable_categorical=True), 2)
for name in "xgboost.json", "xgboost.ubj":
    booster.save_model(name)
    expected[name] = float(booster.inplace_predict(row)[0])
for name, estimator in {"forest.onnx": ensemble.RandomForestClassifier(2, max_depth=2), "bayes.onnx": naive_bayes.GaussianNB(),
                        "linear.onnx": linear_model.LogisticRegression(), "mlp.onnx": neural_network.MLPClassifier(3)}.items():
    model = pipeline.make_pipeline(impute.SimpleImputer(), estimator).fit(x, y)
    Path(name).write_bytes(skl2onnx.to_onnx(model, row).SerializeToString())
    expected[name] = float(model.predict_proba(row)[0, 1])
Path("svm.onnx").write_bytes(skl2onnx.to_onnx(svm.SVR().fit(x[:9], y[:9]), row).SerializeToString())
Path("expected.json").write_text(json.dumps(expected, indent=1) + "\n")
