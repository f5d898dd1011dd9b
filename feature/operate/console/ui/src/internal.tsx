// Lists leave out what extensions and services keep for themselves, unless the user asks for it.
import { Checkbox } from "./components/input";
import { userSchema } from "./sql";
import { persisted, useStore } from "./store";

const showInternal = persisted("internal", false);

const members = (catalog: string) => `SELECT objid FROM pg_depend WHERE deptype = 'e' AND classid = '${catalog}'::regclass`;

/** A condition on pg_namespace n: neither an extension nor datapunk.prepare_app has made it. */
export const ownSchema = `${userSchema} AND n.nspname !~ '^(supabase_|_timescaledb)' AND pg_get_userbyid(n.nspowner) !~ '^supabase_.+_admin$'
  AND n.oid NOT IN (${members("pg_namespace")} UNION ALL SELECT extnamespace FROM pg_extension JOIN pg_available_extension_versions v
    ON v.name = extname AND v.installed AND v.schema <> 'public')`;

const ownPartition = `${ownSchema} AND c.oid NOT IN (${members("pg_class")})`;

/** A condition on pg_class c and its pg_namespace n. It also leaves out partitions. */
export const ownRelation = `${ownPartition} AND NOT c.relispartition`;

/** Returns the conditions that follow the user's choice. partition is relation with the partitions. */
export function useShown() {
  return useStore(showInternal)
    ? { schema: userSchema, relation: userSchema, partition: userSchema }
    : { schema: ownSchema, relation: ownRelation, partition: ownPartition };
}

export function InternalSwitch() {
  return <Checkbox label="Internal objects" checked={useStore(showInternal)} onChange={(checked) => showInternal.set(checked)} />;
}
