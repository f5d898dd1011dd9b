-- Removes the sign-in records of users whom earlier releases have erased.
DO $$
BEGIN
  IF to_regclass('datapunk_compliance.receipts') IS NULL OR to_regclass('auth.audit_log_entries') IS NULL OR to_regclass('auth.users') IS NULL THEN
    RETURN;
  END IF;
  CREATE FUNCTION datapunk_auth.delete_erased_records() RETURNS boolean AS '$libdir/datapunk_auth' LANGUAGE C;
  PERFORM datapunk_auth.delete_erased_records();
  DROP FUNCTION datapunk_auth.delete_erased_records();
EXCEPTION WHEN object_in_use THEN -- a legal hold keeps them
  RETURN;
END $$;
