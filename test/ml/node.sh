# Sourced from the project's root. Sets python to an interpreter with the peers of pgml, and url to a temporary node at PORT.
. test/install.sh
python=$(conda ml python=3.12 scikit-learn 'lightgbm=*=cpu*' py-xgboost-cpu skl2onnx 'onnxruntime=*=*cpu' mlflow-skinny pandas psycopg)/python
dir=$(mktemp -d) address=127.0.0.1:${PORT:-5492}
url=postgres://postgres@$address/postgres
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "$address" --memory 4GB 2>"$dir/log" &
node=$!
trap 'kill $node && wait $node; rm -rf "$dir"' EXIT
for _ in $(seq 100); do sleep 0.2; pg_isready -q -d "$url" && break; done
kill -0 $node || { cat "$dir/log" >&2; exit 1; }
