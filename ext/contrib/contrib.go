// Package contrib has the extensions that every Datapunk server has: it imports them, so that they register themselves.
package contrib

import (
	_ "datapunk/ext/amcheck" // each for its registration
	_ "datapunk/ext/btree_gin"
	_ "datapunk/ext/btree_gist"
	_ "datapunk/ext/citext"
	_ "datapunk/ext/cube"
	_ "datapunk/ext/dict_int"
	_ "datapunk/ext/dict_xsyn"
	_ "datapunk/ext/earthdistance"
	_ "datapunk/ext/file_fdw"
	_ "datapunk/ext/fuzzystrmatch"
	_ "datapunk/ext/hstore"
	_ "datapunk/ext/http"
	_ "datapunk/ext/insert_username"
	_ "datapunk/ext/intarray"
	_ "datapunk/ext/isn"
	_ "datapunk/ext/lo"
	_ "datapunk/ext/ltree"
	_ "datapunk/ext/moddatetime"
	_ "datapunk/ext/pg_cron"
	_ "datapunk/ext/pg_hint_plan"
	_ "datapunk/ext/pg_prewarm"
	_ "datapunk/ext/pg_stat_statements"
	_ "datapunk/ext/pg_trgm"
	_ "datapunk/ext/pgcrypto"
	_ "datapunk/ext/pgrowlocks"
	_ "datapunk/ext/seg"
	_ "datapunk/ext/tablefunc"
	_ "datapunk/ext/tsm_system_rows"
	_ "datapunk/ext/unaccent"
)
